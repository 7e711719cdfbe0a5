using Quorate.Hosts.Embedded;
using Quorate.Hosts.Memory;
using Quorate.Hosts.Tcp;
using Quorate.Simulation;

namespace Quorate.Tests.Repository.Purity;

/// <summary>Tests that the public API follows .NET's conventions for asynchronous methods.</summary>
public sealed class AsynchronousMethodTests
{
    private static IEnumerable<Type> PublicTypes =>
        new[]
        {
            typeof(Zxid), typeof(Kernel.Server), typeof(QuorateSession), typeof(ILeaderService), typeof(MemoryEnsemble),
            typeof(TlsOptions), typeof(QuorateServer), typeof(ChaosWorld),
        }.SelectMany(static type => type.Assembly.GetExportedTypes());

    [Fact]
    public void Only_asynchronous_methods_end_in_Async() => Assert.Empty(AsynchronousMethods.Misnamed(PublicTypes));

    [Fact]
    public void Async_APIs_do_not_compile_in_a_using_without_await() => Assert.Empty(AsynchronousMethods.DisposableUnawaited(PublicTypes));

    [Fact]
    public void Violations_of_the_async_conventions_are_detected()
    {
        Assert.Equal(["BadLock.Acquire", "BadLock.Changes", "BadLock.ReadAsync"], AsynchronousMethods.Misnamed([typeof(BadLock)]));
        Assert.Equal(["BadLock.Acquire"], AsynchronousMethods.DisposableUnawaited([typeof(BadLock)]));
    }

    /// <summary>A type that deliberately violates the async conventions, to show that the checks detect violations.</summary>
    public sealed class BadLock : IAsyncDisposable
    {
        public static Task<IDisposable> Acquire() => throw new NotSupportedException();

        public static IAsyncEnumerable<int> Changes() => throw new NotSupportedException();

        public static int ReadAsync() => throw new NotSupportedException();

        public ValueTask DisposeAsync() => throw new NotSupportedException();
    }
}
