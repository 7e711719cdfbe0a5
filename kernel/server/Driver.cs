namespace Quorate.Kernel;

/// <summary>
/// Runs the server loop: delivers a batch of inputs, then ends the batch. Used by both hosts and the simulator, which differ in their ports
/// and in what calls <see cref="Deliver"/>.
/// </summary>
/// <typeparam name="TPorts">The host's ports. This is a struct so that calls are dispatched statically.</typeparam>
public sealed class Driver<TPorts>(Server server, TPorts ports) where TPorts : struct, IPorts
{
    /// <summary>The number of reply bytes after which they are handed to the ports.</summary>
    private const int SliceBytes = 1 << 20;

    /// <summary>The number of reply bytes after which the remaining reads wait for the next batch.</summary>
    private const int BatchBytes = 4 << 20;

    /// <summary>The work limit after which remaining reads wait for the next batch. An expensive read can have a short reply.</summary>
    private const int BatchWork = BatchBytes * Frontend.ReadWindow.WorkPerByte;

    private readonly Effects _effects = new();
    private TPorts _ports = ports;

    /// <summary>Gets the server.</summary>
    public Server Server => server;

    /// <summary>The size of the accumulated effects in bytes. It is reset once all of them are performed.</summary>
    internal int EffectBytes => _effects.Arena.Length;

    /// <summary>Delivers one input to the server as part of the current batch.</summary>
    /// <remarks>
    /// Large effects are performed immediately, because a batch holds hundreds of inputs and a single four-letter word can produce a long
    /// listing.
    /// </remarks>
    public void Deliver(in Input input)
    {
        server.Step(input, _effects);
        if (_effects.Arena.Length >= BatchBytes)
            Perform();
    }

    /// <summary>
    /// Ends the batch: expires sessions, answers ready reads and applies the entries that they blocked, submits the journal writes, and
    /// performs the effects.
    /// </summary>
    /// <remarks>
    /// A tiny request can produce a one-megabyte reply, and applying one write can unblock thousands of reads. Replies are therefore handed
    /// over in slices, with a size limit per batch. The server then requests the next batch immediately.
    /// </remarks>
    public void EndBatch()
    {
        server.EndInputs(_effects);
        var made = 0;
        var work = 0L;
        do
        {
            var slice = server.AnswerReads(SliceBytes, BatchWork - work, _effects);
            server.Advance(_effects);
            made += slice.Bytes;
            work += slice.Work;
            if (made >= SliceBytes)
                Perform();
        }
        while (HasReadsLeft && made < BatchBytes && work < BatchWork);
        server.EndBatch(_effects);
        Perform();
    }

    /// <summary>Whether reads are ready, or entries wait for earlier reads of their sessions.</summary>
    private bool HasReadsLeft => server.ReadyReads > 0 || server.HasBlockedEntries;

    private void Perform()
    {
        for (var i = 0; i < _effects.Count; i++)
        {
            ref readonly var effect = ref _effects[i];
            var bytes = _effects.Bytes(effect);
            switch (effect.Kind)
            {
                case EffectKind.Send:
                    _ports.Send(new((byte)effect.Subject), bytes);
                    break;
                case EffectKind.Reply:
                    _ports.Reply(new(effect.Subject), bytes);
                    break;
                case EffectKind.Close:
                    _ports.Close(new(effect.Subject));
                    break;
                case EffectKind.Throttle or EffectKind.Unthrottle:
                    _ports.Throttle(new(effect.Subject), effect.Kind == EffectKind.Throttle);
                    break;
                default:
                    _ports.Disk(effect, bytes);
                    break;
            }
        }
        _effects.Clear();
        server.EffectsPerformed();
    }
}
