namespace Quorate.Kernel;

/// <summary>
/// Runs the server loop: delivers a batch of inputs, then ends the batch and performs its effects. Both hosts and the simulator use it,
/// each with its own I/O implementation and its own event loop that calls <see cref="Deliver"/>.
/// </summary>
/// <typeparam name="TPorts">The host's ports. This is a struct so that calls are dispatched statically.</typeparam>
public sealed class Driver<TPorts>(Server server, TPorts ports) where TPorts : struct, IPorts
{
    /// <summary>Read replies are passed to the host in slices of about this many bytes, so that they do not pile up in memory.</summary>
    private const int SliceBytes = 1 << 20;

    /// <summary>The limit on read reply bytes per batch. Once it is reached, the remaining reads wait for the next batch.</summary>
    private const int BatchBytes = 4 << 20;

    /// <summary>
    /// The limit on CPU work for reads per batch, in bytes touched. <c>BatchBytes</c> alone is not enough, because an expensive read can
    /// have a short reply.
    /// </summary>
    private const int BatchWork = BatchBytes * Frontend.ReadWindow.WorkPerByte;

    private readonly Effects _effects = new();
    private TPorts _ports = ports;

    /// <summary>Gets the server.</summary>
    public Server Server => server;

    /// <summary>The size of the accumulated effects in bytes. It is reset once all of them are performed.</summary>
    internal int EffectBytes => _effects.Arena.Length;

    /// <summary>Delivers one input to the server as part of the current batch.</summary>
    /// <remarks>
    /// Effects are normally performed at the end of the batch, but are performed early once their buffer grows large. This bounds memory
    /// use: a batch holds hundreds of inputs, and a single four-letter word can produce megabytes of output.
    /// </remarks>
    public void Deliver(in Input input)
    {
        server.Step(input, _effects);
        if (_effects.Arena.Length >= BatchBytes)
            Perform();
    }

    /// <summary>
    /// Ends the batch: expires sessions, answers pending reads, applies the committed entries that were waiting for those reads, submits
    /// the journal writes, and performs the effects.
    /// </summary>
    /// <remarks>
    /// A tiny request can produce a one-megabyte reply, and applying one write can unblock thousands of reads. To bound memory use, replies
    /// are passed to the host in slices, up to a size limit per batch. If reads remain, the server asks for the next batch immediately.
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

    /// <summary>
    /// Whether any reads are ready to be answered, or any committed write is waiting for earlier reads of the same session.
    /// </summary>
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
