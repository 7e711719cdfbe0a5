global using Quorate.Kernel;
global using Quorate.Simulation.Times;
