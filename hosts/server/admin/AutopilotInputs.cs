using Quorate.Kernel.Consensus;

namespace Quorate.Hosts.Embedded;

/// <summary>Supplies the autopilot, which changes the membership automatically, with the desired members from the members file.</summary>
internal sealed class AutopilotInputs(string file, Mailbox<QueuedInput> mailbox, ILogger log)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private Task<Membership>? _read;

    /// <summary>The members listed in the members file when it was last read; null if the file was unusable.</summary>
    public Membership? LastRead { get; private set; }

    /// <summary>Why the members file was unusable when it was last read; null if it was valid.</summary>
    public Problem? Problem { get; private set; }

    /// <summary>Sends the desired members to the kernel every second, until the kernel stops.</summary>
    public async Task Run(Task kernelEnded)
    {
        while (!kernelEnded.IsCompleted)
        {
            _read ??= HostConnector.OnOwnThread(() => ZooConfig.ReadMembers(file));
            await Task.Delay(Interval);
            var wanted = (await TakeMembers())?.Encode();
            mailbox.PutUrgent(QueuedInput.Of(OperatorRequest.WantMembers, new ReadOnlySpan<byte>(wanted)));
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
}
