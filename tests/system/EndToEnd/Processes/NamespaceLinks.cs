using System.Diagnostics;
using System.Globalization;
using System.Net;

namespace Quorate.Tests.EndToEnd.Processes;

/// <summary>
/// Runs each member in its own network namespace, with a veth link to every other member and one to the test process. A cut link drops
/// packets without notifying either side.
/// </summary>
internal sealed class NamespaceLinks : MemberLinks
{
    private readonly string _name = $"qt{Random.Shared.Next(0x1000, 0xffff):x}";
    private readonly string _network = string.Create(CultureInfo.InvariantCulture, $"198.18.{Random.Shared.Next(256)}");
    private readonly int[] _ports;
    private readonly int _members;

    private NamespaceLinks(int[] ports, int members) => (_ports, _members) = (ports, members);

    /// <summary>Creates the namespaces. Skips the test if that is not permitted.</summary>
    public static NamespaceLinks Create(int[] ports)
    {
        var links = TryCreate(ports, out var problem, ports.Length);
        Assert.SkipWhen(links is null, $"network namespaces are not allowed here: {problem}");
        return links!;
    }

    /// <summary>Creates the namespaces, or returns null if that is not permitted.</summary>
    public static NamespaceLinks? TryCreate(int[] ports, out string problem, int members = Members)
    {
        problem = "they are Linux's";
        if (!OperatingSystem.IsLinux())
            return null;
        var links = new NamespaceLinks(ports, members);
        (var exit, problem) = Shell(string.Join('\n', links.SetupCommands()));
        if (exit == 0)
            return links;
        links.Dispose();
        return null;
    }

    public override IPAddress AddressOf(int member) => IPAddress.Parse(Address(member));

    public override string NamespaceOf(int member) => $"{_name}-{member}";

    public override int PortOf(int member, int caller) => _ports[member];

    public override void Cut(int one, int other) => Do($"ip -n {NamespaceOf(one)} link set to{other} down");

    public override void Heal(int one, int other) => Do(string.Join('\n', LinkUpCommands(one, other)));

    /// <summary>
    /// Limits the bandwidth from one member to another to <paramref name="rate"/> kbit/s. Packets that would be queued for more than a
    /// second are dropped.
    /// </summary>
    public void Throttle(int from, int to, int rate) =>
        Do($"tc -n {NamespaceOf(from)} qdisc replace dev to{to} root tbf rate {rate}kbit burst 1600 latency 1s");

    /// <summary>Removes the limit of <see cref="Throttle"/>.</summary>
    public void Unthrottle(int from, int to) => Do($"tc -n {NamespaceOf(from)} qdisc del dev to{to} root");

    public override void Dispose()
    {
        for (var member = 0; member < _members; member++)
            Shell($"ip netns del {NamespaceOf(member)}");
    }

    private IEnumerable<string> SetupCommands()
    {
        yield return "set -e";
        for (var member = 0; member < _members; member++)
        {
            var own = NamespaceOf(member);
            yield return $"ip netns add {own}";
            yield return $"ip -n {own} link set lo up";
            yield return $"ip -n {own} address add {Address(member)}/32 dev lo";
            yield return $"ip link add {_name}{member} type veth peer name test netns {own}";
            // Give the test's end of the veth pair a local route instead of an IP address. Chromium treats a new address as a network
            // change, and would abort the requests of concurrent browser tests.
            // "|| true", because this command fails on a machine without IPv6.
            yield return $"ip link set {_name}{member} addrgenmode none || true";
            yield return $"ip link set {_name}{member} up";
            yield return $"ip route append local {Address(_members)} dev {_name}{member}";
            yield return $"ip route add {Address(member)} dev {_name}{member} src {Address(_members)}";
            yield return $"ip -n {own} link set test up";
            yield return $"ip -n {own} route add {Address(_members)} dev test src {Address(member)}";
        }
        for (var one = 0; one < _members; one++)
            for (var other = 0; other < one; other++)
            {
                yield return $"ip -n {NamespaceOf(one)} link add to{other} type veth peer name to{one} netns {NamespaceOf(other)}";
                foreach (var line in LinkUpCommands(one, other).Concat(LinkUpCommands(other, one)))
                    yield return line;
            }
    }

    private IEnumerable<string> LinkUpCommands(int one, int other) =>
    [
        $"ip -n {NamespaceOf(one)} link set to{other} up",
        $"ip -n {NamespaceOf(one)} route replace {Address(other)} dev to{other} src {Address(one)}",
    ];

    /// <summary>Returns the IP address of the given member. The index one past the last member stands for the test process.</summary>
    private string Address(int member) => string.Create(CultureInfo.InvariantCulture, $"{_network}.{member + 1}");

    private static void Do(string lines)
    {
        var (exit, said) = Shell(lines);
        Assert.True(exit == 0, said);
    }

    private static (int Exit, string Said) Shell(string lines)
    {
        using var shell = Process.Start(new ProcessStartInfo("sh", ["-c", lines]) { RedirectStandardError = true })!;
        var said = shell.StandardError.ReadToEnd();
        shell.WaitForExit();
        return (shell.ExitCode, said.Trim());
    }
}
