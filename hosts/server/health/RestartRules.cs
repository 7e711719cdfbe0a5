using Quorate.Kernel.Consensus;
using Quorate.Kernel.Members;

namespace Quorate.Hosts.Embedded;

/// <summary>
/// The status rules that describe what restarting a member would break, and decide whether a rolling restart may continue.
/// </summary>
internal static class RestartRules
{
    /// <summary>
    /// Whether <paramref name="problem"/> blocks the next step of a rolling restart. Notes do not, nor do problems that are expected while
    /// the keys in <paramref name="changing"/> are being changed.
    /// </summary>
    public static bool ForbidsRestart(Problem problem, params IEnumerable<string> changing) =>
        problem.Severity is not Severity.Note && !problem.ExpectedWhileChanging.Intersect(changing).Any();

    /// <summary>
    /// Whether the given problem means that the pre-restart configuration check should be skipped. That check would hit the same fault, and
    /// report it with less useful advice.
    /// </summary>
    public static bool PreventsCheck(Problem problem) => problem.Is(ProblemKinds.DirectoryHangs) || problem.Is(ProblemKinds.MyidChanged);

    public static Problem WouldFail(string refusal) => ProblemKinds.RestartWouldFail.With(
        "Restarting this server would fail or leave it unreachable.", $"Fix this first: {refusal}");

    public static Problem ConfigurationUnreadable(string error) => ProblemKinds.RestartUnchecked.With(
        $"The configuration could not be checked, so a restart may fail: {error}", "Check its files and the working directory.");

    public static Problem CheckTimedOut() => ProblemKinds.RestartUnchecked.With(
        "The configuration check timed out.",
        "Before restarting, check the name servers, the disks that hold the configured files, and the machine's load. "
        + "To speed up the check, add names to /etc/hosts or use a key store with fewer iterations.");

    /// <summary>
    /// Creates the problem for when a restart would switch the TLS client port to a certificate that a live reload would reject.
    /// </summary>
    public static Problem ChangesCertificate(FileRefusal refusal)
    {
        var problem = ProblemKinds.RestartChangesCertificate.With(refusal.Why);
        return refusal.MayBePlanned ? problem.WhileChanging(TlsCertificates.KeyStoreKey) : problem;
    }

    public static Problem MovesPeerPort(ServerId id, IPEndPoint used, ListenAddress next) => ProblemKinds.RestartMovesPort.With(
        $"After a restart, this server would listen at {next} instead of {used}, where other members reach it.",
        $"Undo the change. If the move is intended: quorate status --changing server.{id}").WhileChanging($"server.{id}");

    /// <summary>Describes a server line that has changed since startup and no longer points to the running member.</summary>
    public static Problem WrongLine(EnsembleMember line, string why, bool isOwn)
    {
        const string Correct = "Correct the line. If that member is moving there, restart it first";
        var key = $"server.{line.Id}";
        var detail =
            $"The changed {key} line does not point to that member, so a restart may cut this server off ({line.PeerAddress}: {why}).";
        if (isOwn)
            return ProblemKinds.RestartWrongLine.With(detail, $"{Correct}: quorate status --changing {key}").WhileChanging(key);
        return ProblemKinds.RestartWrongLine.With(detail, $"{Correct}. With TLS, it needs a certificate for both of its hosts.");
    }

    /// <summary>
    /// Reports if a restart would close or renumber a client port, and if it would move the port to loopback. Both are reported when both
    /// apply, because --changing can suppress each separately.
    /// </summary>
    public static IEnumerable<Problem> CheckClientPort(ListenAddress? now, ListenAddress? next, string key, bool hasRemoteMembers)
    {
        if (now is null)
            yield break;
        if (now.Port != next?.Port)
        {
            var changed = next?.Line ?? key;
            yield return ProblemKinds.RestartMovesPort.With(
                $"After a restart, clients could no longer use port {now.Port} on this member.",
                $"Undo the change. If the clients are prepared for it: quorate status --changing {changed}").WhileChanging(changed);
        }
        var movesToLoopback = !HostName.IsLoopback(now.Host ?? "") && HostName.IsLoopback(next?.Host ?? "");
        if (hasRemoteMembers && movesToLoopback)
            yield return ProblemKinds.RestartMovesPort.With(
                "After a restart, a client port would listen only on loopback, and clients on other machines could not connect.",
                $"Undo the host change. If you are making it on all members: quorate status --changing {key}Address")
                .WhileChanging($"{key}Address");
    }
}
