using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Mistakes;

/// <summary>Mistakes that need no ensemble.</summary>
public sealed class SingleServerMistakeTests : IDisposable
{
    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void The_folders_for_data_and_journal_are_swapped()
    {
        var (data, journal) = (_folder["data"], _folder["journal"]);
        new DataFolder(data, journal).Dispose();
        _folder.Write("data/superblock", "");
        var refusal = Assert.Throws<StartRefusedException>(() => new DataFolder(journal, data).Dispose());
        Assert.Contains("exchange their values", refusal.Message, StringComparison.Ordinal);
        new DataFolder(data, journal).Dispose();
    }
}
