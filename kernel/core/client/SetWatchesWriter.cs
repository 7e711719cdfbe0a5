namespace Quorate.Kernel.Clients;

/// <summary>
/// Writes the setWatches2 frames that re-register a client's watches after a reconnect, keeping each frame within a size limit. ZooKeeper's
/// clients once put all watches into a single frame, and could never reconnect if it exceeded the server's limit (incident S-28).
/// </summary>
internal ref struct SetWatchesWriter(JuteWriter writer, Zxid seen, int bytesMax)
{
    private const int None = -1;
    private const int Lists = 5;

    private int _frame = None;
    private int _list;
    private int _countPosition;
    private int _count;

    /// <summary>The number of frames started.</summary>
    public int Frames { get; private set; }

    /// <summary>Writes the whole table and returns the number of frames.</summary>
    public static int Write(ClientWatchTable watches, JuteWriter writer, Zxid seen, int bytesMax)
    {
        var frames = new SetWatchesWriter(writer, seen, bytesMax);
        for (var list = 0; list < Lists; list++)
            for (var entry = 0; entry < watches.Entries; entry++)
                if ((watches.KindsAt(entry) & (ClientWatchKinds)(1 << list)) != 0)
                    frames.Add(list, watches.PathAt(entry));
        frames.End();
        return frames.Frames;
    }

    private void Add(int list, ReadOnlySpan<byte> path)
    {
        var countsToCome = (Lists - 1 - _list) * sizeof(int);
        if (_frame != None && writer.Position - _frame + sizeof(int) + path.Length + countsToCome > bytesMax)
            End();
        if (_frame == None)
            Begin();
        MoveTo(list);
        writer.Buffer(path);
        _count++;
    }

    private void Begin()
    {
        Frames++;
        _frame = writer.BeginFrame();
        new RequestHeader(SetWatchesRequest.Xid, OpCode.SetWatches2).Write(writer);
        writer.Long(seen.Value);
        _countPosition = writer.Gap();
        _list = 0;
        _count = 0;
    }

    private void MoveTo(int list)
    {
        while (_list < list)
        {
            writer.Patch(_countPosition, _count);
            _countPosition = writer.Gap();
            _list = _list + 1;
            _count = 0;
        }
    }

    private void End()
    {
        if (_frame == None)
            return;
        MoveTo(Lists - 1);
        writer.Patch(_countPosition, _count);
        writer.EndFrame(_frame);
        _frame = None;
    }
}
