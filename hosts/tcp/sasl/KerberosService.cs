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

    private readonly string _keyTab = (keyTab ?? Environment.GetEnvironmentVariable("KRB5_KTNAME") ?? "/etc/krb5.keytab") is var name
        && name.Split(':', 2) is ["file" or "FILE" or "WRFILE", var path] ? path : name;

    private string? _realm = principal?.Split('@') is [_, var realm] ? realm : null, _defaultRealm;

    /// <summary>Returns the identity of a client. As in ZooKeeper, that is its whole principal if no rule gives it a short name.</summary>
    /// <param name="client">The principal of the client, such as bob/admin@EXAMPLE.COM.</param>
    /// <returns>Null for an anonymous ticket, which a realm with PKINIT gives to anybody.</returns>
    public string? IdentityOf(string? client) =>
        client is null or "" || client.StartsWith("WELLKNOWN/ANONYMOUS@", StringComparison.Ordinal)
        || ConfigValue.HasLostBytes(client) ? null
        : client.Split('@') is [var whole, var home] && whole.Split('/') is { Length: <= 2 } parts
        && options.Rules.ShortName([home, .. parts], _defaultRealm ?? _realm) is { } user
            ? user + (options.RemovesHost || parts.Length == 1 ? "" : "/" + parts[1]) + (options.RemovesRealm ? "" : "@" + home)
            : client;

    /// <summary>Makes the Kerberos library use the present keys of the service. It has one key file for the whole process.</summary>
    /// <param name="isDryRun">Whether the file is only checked.</param>
    /// <exception cref="FormatException">The file cannot be used, or the library is missing.</exception>
    public void UseKeyTab(bool isDryRun = false)
    {
        try
        {
            var keys = KeysOfService(ConfigValue.ReadBytes(_keyTab));
            _defaultRealm ??= isDryRun ? null : FindDefaultRealm();
            lock (Gate)
            {
                if (isDryRun || keys.AsSpan().SequenceEqual(_registered))
                    return;
                if (_registered.Length == 0 && Environment.GetEnvironmentVariable("KRB5RCACHEDIR") is null)
                    _ = SetVariable("KRB5RCACHENAME", "file2:" + InMemory([]), overwrites: 0);
                _ = Register("FILE:" + InMemory(keys));
                _registered = keys;
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new FormatException($"the keyTab cannot be read: {e.Message.TrimEnd('.')}. "
                + "Name the file with keyTab=, since default_keytab_name of krb5.conf does not count", e);
        }
        catch (Exception e) when (e is DllNotFoundException or EntryPointNotFoundException)
        {
            throw new FormatException("Krb5LoginModule needs Linux and MIT Kerberos. On Debian, install libgssapi-krb5-2", e);
        }
    }

    /// <summary>Returns a key file with only the entries of the service. An entry is its length, the principal, and the key.</summary>
    private byte[] KeysOfService(ReadOnlySpan<byte> file)
    {
        if (file is not [5, 2, .. var rest])
            throw new FormatException($"{_keyTab} is no key file of Kerberos. Check it: klist -k {_keyTab}");
        if (principal is null)
            throw new FormatException($"Krb5LoginModule has no principal. Set principal=\"NAME\" to one of these: klist -k {_keyTab}");
        List<byte> kept = [5, 2];
        while (rest.Length > sizeof(int) && BinaryPrimitives.ReadInt32BigEndian(rest) is not 0 and var length)
        {
            var entry = rest[..(sizeof(int) + (int)Math.Min(Math.Abs((long)length), rest.Length - sizeof(int)))];
            rest = rest[entry.Length..];
            if (length < 0 || PrincipalOf(entry[sizeof(int)..]) is not [var home, .. var parts]
                || (principal != "*" && $"{string.Join('/', parts)}@{home}" != $"{principal.Split('@')[0]}@{_realm ?? home}"))
                continue;   // a deleted entry, or that of another service
            _realm ??= home;
            kept.AddRange(entry);
        }
        return kept.Count > 2 ? [.. kept] : throw new FormatException(
            $"{_keyTab} has no key for the principal {principal}. Choose one of those that it has: klist -k {_keyTab}");
    }

    /// <summary>Returns the default_realm of krb5.conf, or null. As in ZooKeeper, the rule DEFAULT shortens only its users.</summary>
    private static string? FindDefaultRealm()
    {
        if (Open(out var context) != 0)
            return null;
        var name = GetDefaultRealm(context, out var text) == 0 ? Marshal.PtrToStringUTF8(text) : null;
        Marshal.FreeCoTaskMem(name is null ? 0 : text);   // which is free() on Linux
        Close(context);
        return name;
    }

    /// <summary>Reads the realm and the components of a principal.</summary>
    private static string[] PrincipalOf(ReadOnlySpan<byte> entry)
    {
        var parts = new string[1 + BinaryPrimitives.ReadUInt16BigEndian(entry)];
        for (int i = 0, at = sizeof(ushort), length; i < parts.Length; i++, at += sizeof(ushort) + length)
        {
            length = BinaryPrimitives.ReadUInt16BigEndian(entry[at..]);
            parts[i] = Encoding.UTF8.GetString(entry.Slice(at + sizeof(ushort), length));
        }
        return parts;
    }

    /// <summary>Returns the path of a new file in memory. It stays open: an exchange may be reading it, and keys change rarely.</summary>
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
