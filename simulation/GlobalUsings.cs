global using System.Globalization;
global using System.Text;
global using Quorate.Kernel;
global using Quorate.Kernel.Wire;
global using Quorate.Simulation.Actors;
global using Quorate.Simulation.Histories;
global using Quorate.Simulation.Net;
global using Quorate.Simulation.Times;
