global using Microsoft.AspNetCore.Http;
global using Quorate.Hosts.Tcp;
global using Quorate.Kernel;
