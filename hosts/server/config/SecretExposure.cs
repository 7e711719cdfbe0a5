namespace Quorate.Hosts.Embedded;

/// <summary>Finds secrets in the configuration that other users of this machine can read, and credentials that they can change.</summary>
internal static class SecretExposure
{
    /// <summary>
    /// Returns a warning if all local users can read the given secret setting, or can read or modify the credential file that it names;
    /// otherwise null.
    /// </summary>
    public static ConfigNote? Check(ConfigValue value, string dataDir)
    {
        if (value.IsSecret && value.IsOnCommandLine)
            return new(LogLevel.Warning,
                $"{value.Origin}: {value.Key} is on the command line, which every user on this machine can read. "
                + $"Put it in a file{Instead(value.Key)}.");
        if (value.IsSecret && value.SourceFile is { } config && PrivateFiles.IsPublic(config))
            return new(LogLevel.Warning,
                $"{value.Origin}: {value.Key} is a secret, but every user on this machine can read the file. {Remedy(config, dataDir)}");
        if ((value.NamesSecretFile || value.Key.EndsWith("trustStore.location", StringComparison.Ordinal)) && value.FilePath.Length > 0
            && PrivateFiles.IsPublic(value.FilePath, UnixFileMode.OtherWrite))
            return new(LogLevel.Warning, $"{value.Origin}: {value.Key}={value.Value}: every user on this machine can modify this file, "
                + $"and so control who has access. Check its contents. {Remedy(value.FilePath, dataDir)}");
        if (value.NamesSecretFile && value.FilePath.Length > 0 && PrivateFiles.IsPublic(value.FilePath))
            return new(LogLevel.Warning, $"{value.Origin}: {value.Key}={value.Value}: every user on this machine can read this file. "
                + Remedy(value.FilePath, dataDir));
        return null;
    }

    // Suggests commands that make the file private. A plain "chmod o=" could lock out a server that does not own the file, so access is
    // granted first. In a pod, the next server process may have only the volume's group in common with this one.
    private static string Remedy(string path, string dataDir)
    {
        const string AsRoot = "On a read-only pod volume, set defaultMode: 0440 and an fsGroup. Elsewhere, as root, run:";
        var name = ShellText.Quoted(path);
        if (FolderAccess.OwnersAfterRoot(Path.GetFullPath(dataDir)) is { Length: > 0 } owners)
            return $"{AsRoot} chown {owners} {name} && chmod {(owners.Contains(':', StringComparison.Ordinal) ? "ug" : "u")}+r,o= {name}";
        return FileStatus.Of(path) is { } file && file.Owner != FileStatus.User()
            ? $"{AsRoot} chgrp {(FileStatus.IsInGroup(file.Group) ? file.Group : FileStatus.UserGroup())} {name} && chmod g+r,o= {name}"
            : $"Run: chmod o= {name}";
    }

    private static string Instead(string key) => key switch
    {
        "quorate.peerSecret" => " and set quorate.peerSecretFile",
        _ when key.EndsWith(".password", StringComparison.Ordinal) => $" and set {key}Path",
        _ => " such as zoo.cfg",
    };
}
