using System.Security.Cryptography;

namespace Aspire.Hosting;

/// <summary>
/// The temporary directory for a cluster's data and peer secret, readable only by the current user. It is deleted when the app host
/// disposes its service provider.
/// </summary>
internal sealed class EnsembleFolder : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("quorate-aspire-");

    public EnsembleFolder()
    {
        File.WriteAllText(SecretFile, RandomNumberGenerator.GetHexString(64));
        if (!OperatingSystem.IsWindows())
            File.SetUnixFileMode(SecretFile, UnixFileMode.UserRead);
    }

    public string SecretFile => Path.Combine(_folder.FullName, "peer-secret");

    /// <summary>Returns a member's data directory, which stays the same across member restarts.</summary>
    public string CreateDataDir(int id)
    {
        var data = _folder.CreateSubdirectory($"member-{id}");
        if (!OperatingSystem.IsWindows())
            data.UnixFileMode = _folder.UnixFileMode;
        File.WriteAllText(Path.Combine(data.FullName, "myid"), $"{id}\n");
        return data.FullName;
    }

    public void Dispose()
    {
        try
        {
            _folder.Delete(recursive: true);
        }
        catch (IOException)
        {
            // A member that is still stopping may be using its files. A failed cleanup must not crash the app host.
        }
    }
}
