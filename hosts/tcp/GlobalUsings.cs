global using System.Globalization;
global using System.Net;
global using System.Net.Sockets;
global using System.Text;
global using Microsoft.Extensions.Logging;
global using Quorate.Kernel;
