global using System.Net;
global using System.Text;
global using System.Text.Json;
global using Microsoft.AspNetCore.Http;
global using Quorate.Hosts.Embedded;
global using Quorate.Hosts.Tcp;
global using Quorate.Kernel;
global using Quorate.Kernel.Frontend;
