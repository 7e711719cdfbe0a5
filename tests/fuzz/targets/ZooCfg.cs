using Quorate.Hosts.Embedded;
using Quorate.Hosts.Tcp;

namespace Quorate.Fuzz;

/// <summary>
/// Fuzzes the zoo.cfg parser. If it accepts a file, the resulting settings and limits must also pass the kernel's validation.
/// </summary>
internal sealed class ZooCfg : FuzzTarget
{
    private const string Members = """
        server.1=one:2888:3888;2181
        server.2=10.0.0.2:2888:3888:participant;0.0.0.0:2181
        server.3=[::1]:2888:3888:observer
        quorate.myId=1
        quorate.peerSecret=a-secret-of-at-least-32-characters

        """;

    public override string Name => "zoo.cfg";

    public override string[] Assemblies => [.. base.Assemblies, "Quorate.Hosts.Server.dll", "Quorate.Hosts.Tcp.dll"];

    public override IEnumerable<string> Words =>
    [
        .. ConfigKeys.Honoured.Select(static key => $"\n{key.Name}="),
        .. "\\u true false yes zookeeper. group.1= weight.1= export -D 0x 2147483647 -2147483648 9223372036854775807".Split(),
    ];

    public override IEnumerable<byte[]> Seeds() => new[]
    {
        "# alone\ndataDir=data\nclientPort=2181\ntickTime=2000\ninitLimit=10\nsyncLimit=5\nmaxClientCnxns=60\n",
        "dataDir : data\nclientPort 2181\n4lw.commands.whitelist=stat,\\\n  ruok\njute.maxbuffer=0x200000\nsnapCount=1000\n",
        "dataDir=data\nclientPort=2181\nadmin.enableServer=true\nadmin.serverPort=8080\nquorate.maxZnodes=100\nminSessionTimeout=700\n",
        "dataDir=data\nsecureClientPort=2281\nssl.keyStore.location=k.pem\nssl.trustStore.location=t.pem\nssl.clientAuth=want\n",
        $"dataDir=data\n{Members}",
        $"dataDir=data\n{Members}reconfigEnabled=true\nquorate.electionTimeout=700\nquorate.heartbeat=50\nquorate.priority=2\n",
    }.Select(Encoding.UTF8.GetBytes);

    protected override string? Read(byte[] input)
    {
        var file = Path.Combine(Path.GetTempPath(), $"quorate-fuzz-{Environment.ProcessId}.cfg");
        File.WriteAllBytes(file, input);
        try
        {
            var options = new ZooConfig().AddFile(file).Build();
            options.Settings.Validated();
            options.Limits.Validated();
            return null;
        }
        catch (StartRefusedException e)
        {
            return e.Message;
        }
        finally
        {
            File.Delete(file);
        }
    }
}
