using Microsoft.Win32.SafeHandles;
using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Tcp;

public sealed class DeletedFilesTests : IDisposable
{
    private const long Length = 3 * DeletedFiles.StepBytes;

    private readonly TempFolder _folder = new();
    private readonly DeletedFiles _deleted = new();
    private readonly SafeFileHandle _file;

    public DeletedFilesTests()
    {
        _file = Open(FileMode.CreateNew, FileAccess.ReadWrite);
        RandomAccess.SetLength(_file, Length);
    }

    public void Dispose()
    {
        _file.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public async Task A_deleted_file_is_truncated_in_steps_and_closed()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "Other systems only close the file.");
        File.Delete(_folder["file"]);
        var hasReference = false;
        // Keep the descriptor open, so that the test can still read the file's length after DeletedFiles has disposed the handle.
        _file.DangerousAddRef(ref hasReference);
        var path = SafePaths.NameOf(_file);
        _deleted.Add(_file);
        using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        while (FileStatus.Of(path)!.Value.Length != DeletedFiles.StepBytes)
            await Task.Delay(1, timeout.Token);
        _deleted.CloseAll();
        _file.DangerousRelease();
        Assert.True(_file.IsClosed);
    }

    [Fact]
    public async Task A_deleted_file_is_not_truncated_while_another_reader_has_it_open()
    {
        using var reader = Open(FileMode.Open, FileAccess.Read);
        await DeleteAndClose();
        Assert.Equal(Length, RandomAccess.GetLength(reader));
    }

    [Fact]
    public async Task A_deleted_file_is_not_truncated_if_it_has_another_hard_link()
    {
        FileSync.Copy(_folder["file"], _folder["link"], mayChange: false);
        await DeleteAndClose();
        Assert.Equal(Length, new FileInfo(_folder["link"]).Length);
    }

    private SafeFileHandle Open(FileMode mode, FileAccess access) =>
        File.OpenHandle(_folder["file"], mode, access, FileShare.ReadWrite | FileShare.Delete);

    private async Task DeleteAndClose()
    {
        File.Delete(_folder["file"]);
        _deleted.Add(_file);
        while (!_file.IsClosed)
            await Task.Delay(1, TestContext.Current.CancellationToken);
    }
}
