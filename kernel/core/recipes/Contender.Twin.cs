using Quorate.Kernel.Clients;

namespace Quorate.Kernel.Recipes;

/// <summary>This part creates and deletes the contender's znode together with its <see cref="LockTwin"/>.</summary>
/// <remarks>
/// Another client may delete one znode of the pair. The contender then deletes the other, the leftover, before it joins again or finishes.
/// Otherwise kazoo would wait for a leftover twin for as long as the session lives.
/// </remarks>
internal sealed partial class Contender
{
    /// <summary>
    /// The twin repeats the data for kazoo's list of contenders, but only up to this size, so that both creates fit in one request.
    /// </summary>
    private const int TwinDataBytesMax = 1024;

    private byte[] _twinPrefix = [];
    private byte[]? _twinName;           // set together with _ownName, if the mode has a twin
    private byte[]? _leftover;

    private bool HasTwin => _settings.LockMode.HasTwin;

    private ulong RequestPairCreate(RecipeEffects effects)
    {
        var writer = effects.Writer;
        var start = writer.Position;
        var data = _settings.Data.Span;
        var twinData = data.Length <= TwinDataBytesMax ? data : default;
        RequestRecord.Operation(writer, OpCode.Create);
        RequestRecord.Create(writer, PathOf(_prefix), data, Acl, ZnodeKind.EphemeralSequential);
        RequestRecord.Operation(writer, OpCode.Create);
        RequestRecord.Create(writer, PathOf(_twinPrefix), twinData, Acl, ZnodeKind.EphemeralSequential);
        MultiHeader.WriteEnd(writer);
        return Request(OpCode.Multi, effects, start);
    }

    private ulong RequestPairDelete(RecipeEffects effects)
    {
        var writer = effects.Writer;
        var start = writer.Position;
        RequestRecord.Operation(writer, OpCode.Delete);
        RequestRecord.Versioned(writer, PathOf(_ownName), version: -1);
        RequestRecord.Operation(writer, OpCode.Delete);
        RequestRecord.Versioned(writer, PathOf(_twinName), version: -1);
        MultiHeader.WriteEnd(writer);
        return Request(OpCode.Multi, effects, start);
    }

    private void PairCreateCompleted(in RecipeInput input, RecipeEffects effects) =>
        CreateCompleted(input with { Error = ErrorOfMulti(input, out _) }, effects);

    private void ReadCreatedPair(ReadOnlySpan<byte> body, RecipeEffects effects)
    {
        var results = new MultiReply(body);
        var name = results.MoveNext() ? NameIn(results.Current.Path) : default;
        var twin = results.MoveNext() ? NameIn(results.Current.Path) : default;
        if (name.StartsWith(_prefix) && twin.StartsWith(_twinPrefix))
            EnterQueueAs(name, twin.ToArray());
        else if (_phase == Phase.Joining)
            End(LeaseEndReason.Rejected, effects, ErrorCode.MarshallingError);
    }

    private void PairDeleteCompleted(in RecipeInput input, RecipeEffects effects)
    {
        var error = ErrorOfMulti(input, out var failed);
        if (error != ErrorCode.NoNode)
        {
            DeleteCompleted(input with { Error = error }, effects);
            return;
        }
        _deleting = 0;
        _leftover = failed == 0 ? _twinName : _ownName;
        _ownName = _twinName = null;
    }

    /// <summary>Joins again because another client has deleted the twin, without which kazoo would not wait.</summary>
    private void TwinGone(RecipeEffects effects)
    {
        var remaining = _ownName;
        OwnZnodeGone(effects);
        _leftover = remaining;
    }

    /// <summary>Returns the error of a multi. If an operation failed, its error is in the reply's body instead of the header.</summary>
    private static ErrorCode ErrorOfMulti(in RecipeInput input, out int failed)
    {
        failed = 0;
        if (input.Outcome != RequestOutcome.Answered || input.Error != ErrorCode.Ok)
            return input.Error;
        foreach (var result in new MultiReply(input.Bytes))
        {
            if (result.Error != ErrorCode.Ok)
                return result.Error;
            failed++;
        }
        return ErrorCode.Ok;
    }
}
