using BenchmarkDotNet.Attributes;
using Quorate.Hosts.Memory;
using Quorate.Kernel;

namespace Quorate.Bench;

/// <summary>Starts an in-memory server, as each test of an application would.</summary>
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

    /// <summary>Also opens a session.</summary>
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
