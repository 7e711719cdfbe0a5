global using System.CommandLine;
global using System.Diagnostics;
global using System.Globalization;
global using System.Text;
global using Quorate.Hosts.Tcp;
global using Quorate.Kernel;
