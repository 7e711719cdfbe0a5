using System.Globalization;
using System.Text;
using Quorate.Hosts.Memory;
using Quorate.Kernel;

namespace Quorate.Tests.Kits;

/// <summary>Helpers for tests that change the cluster membership.</summary>
internal static class ReconfigHelpers
{
    public const string Config = "/zookeeper/config";

    /// <summary>Server settings that enable reconfig and define a superuser with the credentials <c>super:secret</c>.</summary>
    public static Settings Settings { get; } = new() { ReconfigEnabled = true, SuperDigest = "super:lK75jTNcA+U9vtVEw5vB51mj/w4=" };

    /// <summary>Returns the <c>server.N=...</c> line that describes the given server in a reconfig request.</summary>
    public static string Line(int id, string role = "participant") =>
        string.Create(CultureInfo.InvariantCulture, $"server.{id}=member-{id}:2888:3888:{role};2181");

    /// <summary>Connects a client to the given member and authenticates it as the superuser.</summary>
    public static MemoryClient Operator(this MemoryTrio trio, MemoryMember member)
    {
        var client = trio.Connect(member);
        client.BecomeSuper();
        return client;
    }

    /// <summary>Reads /zookeeper/config from the given member after a sync, and returns its lines.</summary>
    public static string[] Configuration(this MemoryTrio trio, MemoryMember member)
    {
        var client = trio.Connect(member);
        client.Await(client.BeginSync());
        return Encoding.UTF8.GetString(client.Await(client.BeginGet(Config)).Data).Split('\n');
    }

    /// <summary>Returns a serving member that is not the leader.</summary>
    public static MemoryMember Serving(this MemoryTrio trio) =>
        trio.Members.First(member => !member.IsDown && !member.Leads && member.State == ServerState.Serving);
}
