namespace Quorate.Hosts.Tcp;

/// <summary>The Kerberos service that clients authenticate to, from a Krb5LoginModule.</summary>
/// <remarks>
/// The Kerberos library accepts a ticket for any key in its key file, and whoever has one of these keys can forge tickets. So the library
/// gets a file in memory with only the keys of the service. Its replay cache is in memory as well, since /var/tmp may be read-only.
/// </remarks>
/// <param name="keyTab">The file with the service's keys; null for the default of the Kerberos library.</param>
/// <param name="principal">The service, such as zookeeper/host.example.com@EXAMPLE.COM; * for all in the file; null is refused.</param>
/// <param name="options">How the principals of clients become identities.</param>
internal sealed partial class KerberosService(string? keyTab, string? principal, SaslOptions options)
{
    private const int CloseOnExec = 1;

    private static readonly Lock Gate = new();
    private static byte[] _registered = [];

    private readonly string _keyTab = PathOf(keyTab ?? Environment.GetEnvironmentVariable("KRB5_KTNAME") ?? "/etc/krb5.keytab");

    private string? _realm = principal?.Split('@') is [_, var realm] ? realm : null;
    private string? _defaultRealm;

    /// <summary>Returns the identity of a client. As in ZooKeeper, that is its whole principal if no rule gives it a short name.</summary>
    /// <param name="client">The principal of the client, such as bob/admin@EXAMPLE.COM.</param>
    /// <returns>Null for an anonymous ticket, which a realm with PKINIT gives to anybody.</returns>
    public string? IdentityOf(string? client)
    {
        if (string.IsNullOrEmpty(client) || ConfigFiles.HasLostBytes(client))
            return null;
        if (client.StartsWith("WELLKNOWN/ANONYMOUS@", StringComparison.Ordinal))
            return null;
        if (client.Split('@') is not [var name, var realm])
            return client;
        var components = name.Split('/');
        if (components.Length > 2 || options.Rules.ShortName([realm, .. components], _defaultRealm ?? _realm) is not { } identity)
            return client;

        if (components is [_, var host] && !options.RemovesHost)
            identity += $"/{host}";
        if (!options.RemovesRealm)
            identity += $"@{realm}";
        return identity;
    }

    /// <summary>
    /// Reads the keytab, and registers this service's keys with the Kerberos library if they have changed. The registration applies to the
    /// whole process.
    /// </summary>
    /// <param name="isDryRun">Whether the file is only checked.</param>
    /// <exception cref="FormatException">The file cannot be used, or the library is missing.</exception>
    public void UseKeyTab(bool isDryRun = false)
    {
        try
        {
            if (isDryRun)
            {
                _ = KeysOfService(ConfigFiles.ReadBytes(_keyTab));
                return;
            }
            lock (Gate)
            {
                // Read under the lock. Otherwise a slow login could register the old keys again, just after another registered the new.
                var keys = KeysOfService(ConfigFiles.ReadBytes(_keyTab));
                _defaultRealm ??= FindDefaultRealm();
                if (keys.AsSpan().SequenceEqual(_registered))
                    return;
                if (_registered.Length == 0 && Environment.GetEnvironmentVariable("KRB5RCACHEDIR") is null)
                    _ = SetVariable("KRB5RCACHENAME", "file2:" + InMemory([]), overwrites: 0);
                _ = Register("FILE:" + InMemory(keys));
                _registered = keys;
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new FormatException($"the keyTab cannot be read: {e.Message.TrimEnd('.')}. Specify the file with keyTab=, "
                + "because default_keytab_name in krb5.conf is ignored", e);
        }
        catch (Exception e) when (e is DllNotFoundException or EntryPointNotFoundException)
        {
            throw new FormatException("Krb5LoginModule needs Linux and MIT Kerberos. On Debian, install libgssapi-krb5-2", e);
        }
    }

    /// <summary>
    /// Returns a copy of the given keytab that contains only this service's entries. Each entry consists of a length, a principal and a
    /// key.
    /// </summary>
    private byte[] KeysOfService(ReadOnlySpan<byte> file)
    {
        if (file is not [5, 2, .. var rest])
            throw new FormatException($"{_keyTab} is not a Kerberos keytab. Check it: klist -k {_keyTab}");
        if (principal is null)
            throw new FormatException($"Krb5LoginModule has no principal. Set principal=\"NAME\" to one of these: klist -k {_keyTab}");

        List<byte> kept = [];
        while (rest.Length > sizeof(int))
        {
            var length = BinaryPrimitives.ReadInt32BigEndian(rest);
            if (length == 0)
                break;
            var size = (int)Math.Min(Math.Abs((long)length), rest.Length - sizeof(int));
            var entry = rest[..(sizeof(int) + size)];
            rest = rest[entry.Length..];
            if (length < 0)
                continue;   // a deleted entry

            var (realm, name) = PrincipalOf(entry[sizeof(int)..]);
            var isOfService = principal == "*" || $"{name}@{realm}" == $"{principal.Split('@')[0]}@{_realm ?? realm}";
            if (!isOfService)
                continue;
            _realm ??= realm;
            kept.AddRange(entry);
        }
        if (kept.Count == 0)
            throw new FormatException(
                $"{_keyTab} has no key for the principal {principal}. Choose one of its principals: klist -k {_keyTab}");
        return [5, 2, .. kept];
    }

    /// <summary>Returns the file path from a keytab name, removing a type prefix such as "FILE:".</summary>
    private static string PathOf(string name) => name.Split(':', 2) is ["file" or "FILE" or "WRFILE", var path] ? path : name;

    /// <summary>Returns the default_realm of krb5.conf, or null. As in ZooKeeper, the DEFAULT rule applies only to that realm.</summary>
    private static string? FindDefaultRealm()
    {
        if (Open(out var context) != 0)
            return null;
        string? name = null;
        if (GetDefaultRealm(context, out var text) == 0)
        {
            name = Marshal.PtrToStringUTF8(text);
            Marshal.FreeCoTaskMem(text);   // FreeCoTaskMem calls free() on Linux
        }
        Close(context);
        return name;
    }

    /// <summary>
    /// Parses the principal of a keytab entry: a component count, followed by the realm and the components as length-prefixed strings.
    /// </summary>
    private static (string Realm, string Name) PrincipalOf(ReadOnlySpan<byte> entry)
    {
        var parts = new string[1 + BinaryPrimitives.ReadUInt16BigEndian(entry)];
        var rest = entry[sizeof(ushort)..];
        for (var i = 0; i < parts.Length; i++)
        {
            var length = BinaryPrimitives.ReadUInt16BigEndian(rest);
            parts[i] = Encoding.UTF8.GetString(rest.Slice(sizeof(ushort), length));
            rest = rest[(sizeof(ushort) + length)..];
        }
        return (parts[0], string.Join('/', parts[1..]));
    }

    /// <summary>
    /// Creates an in-memory file (memfd), and returns its path. The file is never closed, because a SASL exchange may still be reading it.
    /// The leak is small, because keys rarely change.
    /// </summary>
    private static string InMemory(ReadOnlySpan<byte> content)
    {
        using var file = new SafeFileHandle(CreateInMemory("kerberos", CloseOnExec), ownsHandle: false);
        RandomAccess.Write(file, content, 0);
        return $"/proc/self/fd/{file.DangerousGetHandle()}";
    }

    [LibraryImport("libgssapi_krb5.so.2", EntryPoint = "krb5_gss_register_acceptor_identity", StringMarshalling = StringMarshalling.Utf8)]
    private static partial uint Register(string keyTab);

    [LibraryImport("libkrb5.so.3", EntryPoint = "krb5_init_context")]
    private static partial int Open(out nint context);

    [LibraryImport("libkrb5.so.3", EntryPoint = "krb5_get_default_realm")]
    private static partial int GetDefaultRealm(nint context, out nint realm);

    [LibraryImport("libkrb5.so.3", EntryPoint = "krb5_free_context")]
    private static partial void Close(nint context);

    [LibraryImport("libc", EntryPoint = "memfd_create", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int CreateInMemory(string name, int flags);

    [LibraryImport("libc", EntryPoint = "setenv", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int SetVariable(string name, string value, int overwrites);
}
