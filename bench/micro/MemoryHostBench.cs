using BenchmarkDotNet.Attributes;
using Quorate.Hosts.Memory;
using Quorate.Kernel;

namespace Quorate.Bench;

/// <summary>Measures starting an in-memory server, which an application's test suite would do for every test.</summary>
/// <remarks>JIT compilation time is not included.</remarks>
public class MemoryHostBench
{
    private static readonly byte[] Connect = Frames.WithLength(Frames.Connect());

    [Benchmark]
    public ServerState Start()
    {
        using var ensemble = MemoryEnsemble.Start();
        return ensemble.State;
    }

    /// <summary>Starts an in-memory server, and opens a session on it.</summary>
    [Benchmark]
    public int StartAndConnect()
    {
        using var ensemble = MemoryEnsemble.Start();
        var connection = ensemble.Members[0].Connect();
        connection.Send(Connect);
        return connection.TryReceive(out var response)
            ? response.Length
            : throw new InvalidOperationException("The member did not open a session.");
    }
}
