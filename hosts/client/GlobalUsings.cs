global using System.Globalization;
global using System.Text;
global using Quorate.Kernel;
global using Quorate.Kernel.Clients;
global using Quorate.Kernel.Discovery;
global using Quorate.Kernel.Ground;
global using Quorate.Kernel.Recipes;
global using Quorate.Kernel.Wire;
global using static Quorate.SimulatedContext;
