using Quorate.Kernel.Consensus;

namespace Quorate.Hosts.Embedded;

/// <summary>
/// Supplies the inputs for the autopilot, which changes the membership automatically: the desired members from the members file, and the
/// servers that are reachable at their addresses.
/// </summary>
internal sealed class AutopilotInputs(string? file, PeerLinks links, Mailbox<QueuedInput> mailbox, ILogger log)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private Task<Membership>? _read;

    /// <summary>The members listed in the members file when it was last read; null if the file was unusable or is not configured.</summary>
    public Membership? LastRead { get; private set; }

    /// <summary>Why the members file was unusable when it was last read; null if it was valid or is not configured.</summary>
    public Problem? Problem { get; private set; }

    /// <summary>Sends the reachable servers and the desired members to the kernel every second, until the kernel stops.</summary>
    public async Task Run(Task kernelEnded)
    {
        while (!kernelEnded.IsCompleted)
        {
            if (file is not null)
                _read ??= HostConnector.OnOwnThread(() => ZooConfig.ReadMembers(file));
            await Task.Delay(Interval);
            Put(OperatorRequest.ConfirmAddresses, links.ReachedServers());
            Put(OperatorRequest.WantMembers, (await TakeMembers())?.Encode());
        }
    }

    /// <summary>Returns the members in the file; null if the read has failed or hangs, or if the file has just changed.</summary>
    private async Task<Membership?> TakeMembers()
    {
        if (_read is not { IsCompleted: true } read)
            return null;
        var former = LastRead;
        _read = null;
        try
        {
            LastRead = await read;
            Problem = null;
        }
        catch (Exception e)   // a malformed file must never stop the polling
        {
            var problem = EnsembleRules.MembersFileUnusable(e.Message);
            if (problem.Text != Problem?.Text)
                HostLog.Message(log, LogLevel.Warning, problem.Text);
            Problem = problem;
            LastRead = null;
        }

        // Use the member list only if two consecutive reads agree. A half-written file can look like a shorter list, which would remove
        // members.
        return Equals(former, LastRead) ? LastRead : null;
    }

    private void Put(OperatorRequest request, ReadOnlySpan<byte> bytes) => mailbox.PutUrgent(QueuedInput.Of(request, bytes));
}
