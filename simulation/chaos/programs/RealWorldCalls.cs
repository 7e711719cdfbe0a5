using System.Diagnostics;
using System.Security.Cryptography;

namespace Quorate.Simulation.Programs;

/// <summary>
/// Recognizes nondeterministic .NET methods, such as DateTime.Now and Guid.NewGuid. They involve no other thread or task that the simulator
/// could notice at run time, so they must be found by scanning the code.
/// </summary>
internal static class RealWorldCalls
{
    /// <summary>
    /// If the given method uses real time or randomness, returns a message that names it and suggests a replacement. Otherwise, returns
    /// null.
    /// </summary>
    public static string? DescribeCall(MethodBase called) => called.DeclaringType is { } type && Leaves(type, called)
        ? $"{Written(type, called)}, which leaves the simulation. Use computer.Time, and the world's Seed for random numbers."
        : null;

    private static bool Leaves(Type type, MethodBase called) => called.Name switch
    {
        "get_Now" or "get_UtcNow" or "get_Today" => type == typeof(DateTime) || type == typeof(DateTimeOffset),
        "get_TickCount" or "get_TickCount64" or "get_ProcessId" => type == typeof(Environment),
        "Start" or "StartNew" or "Restart" or "GetTimestamp" => type == typeof(Stopwatch),
        "GetElapsedTime" => type == typeof(Stopwatch) && called.GetParameters().Length == 1,
        "Sleep" => type == typeof(Thread),
        "NewGuid" => type == typeof(Guid),
        "CreateVersion7" => type == typeof(Guid) && called.GetParameters().Length == 0,
        ".ctor" => type == typeof(Random) && called.GetParameters().Length == 0,
        "get_Shared" => type == typeof(Random),
        "GetRandomFileName" or "GetTempFileName" => type == typeof(Path),
        _ => type == typeof(RandomNumberGenerator) && called.IsStatic,
    };

    private static string Written(Type type, MethodBase called) => called.Name switch
    {
        ".ctor" => $"new {type.Name}()",
        var name when name.StartsWith("get_", StringComparison.Ordinal) => $"{type.Name}.{name["get_".Length..]}",
        var name => $"{type.Name}.{name}",
    };
}
