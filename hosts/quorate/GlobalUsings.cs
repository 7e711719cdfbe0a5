global using System.CommandLine;
global using Quorate.Hosts.Tcp;
