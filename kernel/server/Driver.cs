namespace Quorate.Kernel;

/// <summary>
/// The loop that runs a server: deliver a batch of inputs, then end the batch. Hosts and the simulator share it; they differ in their ports
/// and in what calls <see cref="Deliver"/>.
/// </summary>
/// <typeparam name="TPorts">The ports of the host; a struct, so that the compiler binds the calls statically.</typeparam>
public sealed class Driver<TPorts>(Server server, TPorts ports) where TPorts : struct, IPorts
{
    /// <summary>The number of reply bytes after which they are handed to the ports.</summary>
    private const int SliceBytes = 1 << 20;

    /// <summary>The number of reply bytes after which the remaining reads wait for the next batch.</summary>
    private const int BatchBytes = 4 << 20;

    /// <summary>The work after which the remaining reads wait, too. A read can take much work and have a short reply.</summary>
    private const int BatchWork = BatchBytes * Frontend.ReadWindow.WorkPerByte;

    private readonly Effects _effects = new();
    private TPorts _ports = ports;

    /// <summary>The server.</summary>
    public Server Server => server;

    /// <summary>The bytes of the effects that have collected, until all of them are performed.</summary>
    internal int EffectBytes => _effects.Arena.Length;

    /// <summary>Passes one input of the batch to the server.</summary>
    /// <remarks>Large effects are performed at once: a batch has hundreds of inputs, and four letters can ask for a long listing.</remarks>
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
    /// A request of a few bytes can have a reply of a megabyte, and thousands of reads become ready together when an earlier write is
    /// applied. Replies are therefore handed over in slices, and their size per batch is limited. The server asks for the next batch at
    /// once.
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
