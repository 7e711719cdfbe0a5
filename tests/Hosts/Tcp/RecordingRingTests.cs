using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Hosts;

/// <summary>The files of a recording stay within their size, and give way to other data.</summary>
public sealed class RecordingRingTests : IDisposable
{
    private readonly TempFolder _folder = new();
    private long _deviceBytes = 1 << 30;
    private int _portions;

    private long Used => new DirectoryInfo(_folder.Path).GetFiles().Sum(static file => file.Length);

    private IEnumerable<string?> Names => Directory.GetFiles(_folder.Path).Select(Path.GetFileNameWithoutExtension).Order();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void The_size_is_never_exceeded_also_not_with_the_files_of_earlier_runs()
    {
        for (var run = 0; run < 3; run++)
        {
            using var ring = Ring(bytes: 10_000);
            for (var file = 0; file < 3; file++)
            {
                AddFile(ring, 3000);
                Assert.InRange(Used, 3000, 10_000);
            }
        }
        Assert.Equal(["member-1-000007", "member-1-000008", "member-1-000009"], Names);
    }

    [Fact]
    public void When_other_data_fill_the_device_the_oldest_files_go_first_and_at_last_all()
    {
        _folder.Write("member-2-000001.recording", "");
        using var ring = Ring(bytes: 100_000);
        for (var file = 0; file < 3; file++)
            AddFile(ring, 3000);
        _deviceBytes = 8000;
        ring.CheckSpace();
        Assert.Equal(["member-1-000002", "member-1-000003", "member-2-000001"], Names);
        _deviceBytes = 2000;
        Assert.Throws<IOException>(ring.CheckSpace);
        Assert.Equal(["member-2-000001"], Names);

        _deviceBytes = 8000;
        AddFile(ring, 3000);
        using var next = new RecordingFile(_folder["member-1-000004.recording"]);
        Assert.False(next.Header.Continues);
    }

    [Fact]
    public void A_large_image_goes_to_the_device_in_portions()
    {
        using var ring = Ring(bytes: 16 << 20);
        AddFile(ring, 3 << 20);
        Assert.Equal(3, _portions);
    }

    private static void AddFile(RecordingRing ring, int bytes)
    {
        ring.Prepare(bytes);
        ring.BeginFile(continues: true);
        ring.Append(new byte[bytes]);
    }

    private RecordingRing Ring(long bytes) =>
        new(new(_folder.Path, bytes) { FreeBytesMin = 1000 }, new(1), run: 7, () => _deviceBytes - Used, _ => _portions++);
}
