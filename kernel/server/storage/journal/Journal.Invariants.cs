namespace Quorate.Kernel.Storage;

internal sealed partial class Journal
{
    public void CheckInvariants()
    {
        if (Failure is not null)
            return;
        _batch.CheckInvariants();
        _drops.CheckInvariants();
        Invariant.Holds(Flushed.Index <= _inFlight.Index && _inFlight == _written);
        if (_batch.IsIdle)
            Invariant.Holds(Flushed == _written && _inFlightBytes == 0);
        else if (Flushed != _written)
            Invariant.Holds(_inFlightBytes > 0);
        CheckPendingRecords();
        CheckSegments();
    }

    /// <summary>
    /// Checks that the journal cannot stall after <see cref="Submit"/>: any remaining work must be waiting for an outstanding disk request
    /// or a deadline.
    /// </summary>
    public void CheckSubmitted(in LogPosition logEnd, Instant now)
    {
        Invariant.Holds(_last == logEnd);
        if (_pending.Length > 0)
            Invariant.Holds(!_batch.IsIdle || _mark.IsBusy);
        if (_obsolete.Count > 0)
            Invariant.Holds(!_batch.IsIdle || !_drops.IsIdle);
        var needsMark = _batch.IsIdle && !_mark.IsBusy && Marked != Flushed;
        if (needsMark)
            Invariant.Holds(now < Deadline && Deadline <= now + IdleMarkDelay);
        else if (_batch.IsIdle)
            Invariant.Holds(Deadline == Instant.Never);
    }

    private void CheckPendingRecords()
    {
        var position = _written;
        var rest = _pending.Written;
        while (!rest.IsEmpty)
        {
            var entry = JournalRecord.Read(rest);
            Invariant.Holds(entry.Index == position.Index.Next && entry.Term >= position.Term);
            position = new(entry.Index, entry.Term, entry.Chain);
            rest = rest[JournalRecord.SizeOf(entry.BodyLength)..];
        }
        Invariant.Holds(position == _last);
    }

    private void CheckSegments()
    {
        var newest = 0UL;
        foreach (var number in _obsolete)
        {
            Invariant.Holds(number > newest);
            newest = number;
        }
        foreach (var segment in _segments)
        {
            Invariant.Holds(segment.Number > newest);
            newest = segment.Number;
        }
        Invariant.Holds(newest < _nextSegment && _namedSegment < _nextSegment);
        if (_segmentIsOpen)
            Invariant.Holds(_segments[^1].Bytes == _offset && _segments[^1].Before.Index <= _written.Index);
    }
}
