using System.Globalization;
using System.Net;

namespace Quorate.Hosts.Tcp;

/// <summary>Finds what is wrong with a member and its ensemble, and what to do.</summary>
internal static class Diagnosis
{
    private const long LagMax = 10_000;
    private const long FreeBytesMin = 256 << 20;

    /// <summary>Returns a sentence or two for each problem.</summary>
    public static IEnumerable<string> Problems(ServerStatus status)
    {
        if (OwnProblem(status) is { } problem)
            yield return problem;
        foreach (var member in status.Members)
            if (ProblemOf(member, status.Missing is null) is { } other)
                yield return other;
        if (status.FreeBytes < Math.Max(FreeBytesMin, status.Self?.DiskBytes ?? 0))
            yield return $"Only {Bytes(status.FreeBytes)} are free for {status.DataDir}. A server that cannot write stops. Make room.";
    }

    /// <summary>Returns a few sentences for each mistake that keeps a server apart from the members in its server lines.</summary>
    /// <param name="status">The state of the server.</param>
    /// <param name="options">Its configuration.</param>
    /// <param name="list">Its member list; null if it has none yet.</param>
    /// <param name="listening">The endpoint on which it listens for members; null if there is none.</param>
    public static IEnumerable<string> SetupProblems(ServerStatus status, ServerOptions options, MemberList? list, IPEndPoint? listening)
    {
        if (list is { IsReconfigured: false, Members.Count: 1 } && options.Settings.Ensemble.Count > 1 && status.Self is not null)
            yield return "This server serves alone in spite of its server lines, because it has the data of a single server. Keep the data "
                + "of one server only. Start the others with empty data folders, and add them: quorate members add.";
        if ((status.Members.Count == 0 || status.Missing is not null) && listening is not null && IPAddress.IsLoopback(listening.Address)
            && options.Peers?.Listen.Host is { } host and not "localhost" && !IPAddress.TryParse(host, out _))
            yield return $"Members on other machines cannot connect, because {host} is {listening.Address} on this one. "
                + "Correct /etc/hosts or set quorumListenOnAllIPs=true, and restart the server.";
    }

    /// <summary>Returns a few sentences if a repair has left folders with files that are set aside.</summary>
    public static IEnumerable<string> SetAsideProblems(IReadOnlyList<string> folders)
    {
        if (folders.Count > 0)
            yield return $"A repair has set damaged files aside in {string.Join(" and ", folders)}. They prevent the next repair. "
                + $"When the ensemble serves your data, delete {(folders.Count == 1 ? "that folder" : "both folders")}. "
                + "If no member has the data: hosts/docs/operating/recovery.md, Files set aside.";
    }

    /// <summary>Returns a size as text.</summary>
    public static string Bytes(long bytes) =>
        bytes < 1 << 20 ? string.Create(CultureInfo.InvariantCulture, $"{bytes / 1024.0:0} KiB")
        : bytes < 1 << 30 ? string.Create(CultureInfo.InvariantCulture, $"{bytes / (double)(1 << 20):0} MiB")
        : string.Create(CultureInfo.InvariantCulture, $"{bytes / (double)(1 << 30):0.0} GiB");

    private static string? OwnProblem(ServerStatus status) =>
        status.Members.Count == 0
            ? "This server belongs to no ensemble yet. A new ensemble begins when all its members run. To put the server into an existing "
                + $"one, run this on the machine of a member: quorate members replace {status.Id}, or quorate members add."
        : status.Self is not { } self || self.HasOtherDisk
            ? "This server is not a member of the ensemble, and serves no clients. Stop it, or add it: quorate members add."
        : status.Missing is { } missing
            ? $"{missing} Nothing can be written. Start the missing members. If their disks are lost for good: "
                + "hosts/docs/operating/recovery.md, Lost majority."
        : self.Mode is "" ? "This member serves no clients: it has no leader, or has to catch up. If that lasts, its log says why."
        : self.Mode is "read-only" ? "This member has no leader, and serves only reads."
        : null;

    private static string? ProblemOf(MemberStatus member, bool hasMajority) =>
        member.HasOtherDisk
            ? $"Member {member.Id} runs with another data folder than before, and counts for nothing. Accept it: "
                + $"quorate members replace {member.Id}"
        : !member.IsConnected
            ? $"Member {member.Id} is not connected. Start it."
                + (hasMajority
                    ? $" If its disk is lost, start it with an empty data folder and run: quorate members replace {member.Id}" : "")
        : member.SendsOlderFormat
            ? $"Member {member.Id} has not followed the committed upgrade, and cannot take part. Restart it with the new release."
        : member.Lag > LagMax
            ? $"Member {member.Id} lacks {member.Lag} entries. It catches up, or its disk or network is too slow."
        : null;
}
