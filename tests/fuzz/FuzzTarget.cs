namespace Quorate.Fuzz;

/// <summary>A reader of untrusted bytes, with the rules that it must keep for every input.</summary>
/// <remarks>A constructor must not call the code under test: that code is instrumented, and can run only within an input.</remarks>
internal abstract class FuzzTarget
{
    /// <summary>The inputs have a few kilobytes, so a reader that allocates more has trusted a length or a count.</summary>
    private const long AllocatedBytesMax = 200 << 20;

    public static IReadOnlyList<FuzzTarget> All { get; } =
        [new ClientFrames(), new MemberFrames(), new Backups(), new Journals(), new ZooKeeperFiles(), new ZooCfg(), new DnsQueries()];

    public abstract string Name { get; }

    /// <summary>The files of the assemblies whose coverage guides the fuzzer.</summary>
    public virtual string[] Assemblies => ["Quorate.Core.dll", "Quorate.Kernel.dll"];

    /// <summary>Words that the fuzzer could hardly guess.</summary>
    public virtual IEnumerable<string> Words =>
    [
        "/zookeeper", "/zookeeper/config", "/zookeeper/quota", "/zookeeper_limits", "/zookeeper_stats",
        "world", "anyone", "auth", "digest", "sasl", "x509", "super",
    ];

    /// <exception cref="ArgumentException">No target has the name.</exception>
    public static FuzzTarget Named(string name) =>
        All.FirstOrDefault(target => target.Name == name) ?? throw new ArgumentException($"There is no target {name}.");

    /// <summary>Returns valid inputs. The present code writes them, so they follow each change of a format.</summary>
    public abstract IEnumerable<byte[]> Seeds();

    /// <summary>Runs an input. Every exception is a finding.</summary>
    /// <returns>The reason for which the input was refused; null if it was accepted.</returns>
    public string? Run(byte[] input)
    {
        var before = GC.GetAllocatedBytesForCurrentThread();
        var refusal = Read(input);
        var allocated = GC.GetAllocatedBytesForCurrentThread() - before;
        Require(allocated <= AllocatedBytesMax, $"The input has allocated more than {AllocatedBytesMax >> 20} MiB.");
        return refusal;
    }

    /// <summary>Checks a rule of a target.</summary>
    /// <exception cref="InvalidOperationException">The rule is broken.</exception>
    public static void Require(bool holds, string finding)
    {
        if (!holds)
            throw new InvalidOperationException(finding);
    }

    /// <inheritdoc cref="Run"/>
    protected abstract string? Read(byte[] input);
}
