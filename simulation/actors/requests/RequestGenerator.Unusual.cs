namespace Quorate.Simulation.Actors;

/// <summary>
/// Generates the requests that only some workloads send: ACLs with every auth scheme, quota changes, and arguments at and beyond their
/// limits.
/// </summary>
internal sealed partial class RequestGenerator
{
    /// <summary>The cluster name for the "ensemble" auth scheme, and the super user's SASL identity.</summary>
    public const string EnsembleName = "simulated", SaslSuperUser = "admin@EXAMPLE.COM";

    /// <summary>The size of the large znodes of <see cref="Workload.Bulk"/>.</summary>
    public const int BulkBytes = 16_000;

    /// <summary>An auth packet that servers accept unless the connection has reached its identity limit.</summary>
    public static readonly Request.Auth Login = new("digest", "user0:secret"u8.ToArray());

    private static readonly (string Scheme, string? Id)[] ValidIds =
    [
        ("world", "anyone"), ("digest", "user1:wrong"), ("digest", "a:b::"), ("digest", AccessRules.Digest(Login.Credentials, "SHA1").Id),
        ("ip", "10.1.0.3"), ("ip", "10.1.0.4/31"), ("ip", "10.1.0.7/30"), ("ip", "10.2.0.0/16"), ("ip", "0.0.0.0/0"), ("ip", "::/0"),
        ("ip", "::ffff:10.1.0.2/127"), ("ip", "0:0:0:0:0:FFFF:a01:5"), ("ip", "2001:db8::1/64"), ("ip", "fe80::"),
    ];

    /// <summary>ACL ids whose validity depends on the server's settings, or on whether the client has authenticated.</summary>
    private static readonly (string Scheme, string? Id)[] OptionalIds =
    [
        ("auth", ""), ("auth", null), ("sasl", "bob"), ("sasl", "bob"), ("sasl", "zk/host@EXAMPLE.COM"),
        ("x509", "CN=bob, O=\"a,b\"+1.2-3=c\\,d;C=e"),
    ];

    private static readonly (string Scheme, string? Id)[] InvalidIds =
    [
        ("world", "all"), ("world", null), ("digest", "user0"), ("digest", "a:b:c"), ("super", ""), ("sasl", "a/b/c@d"), ("sasl", "a@b@c"),
        .. "bob =a -N=a C_N=a CN=a\\ CN=\"a CN=a,".Split(' ').Select(static id => ("x509", id)),
        .. ("10.1.0 10.1.0.256 10.1.0.x 10.1.0.1/33 10.1.0.1/ 1::2::3 1:2 ::1: ::g ::12345 :::1 ::1.2.3 ::ffff:10.1.0.1/95 "
            + "1:2:3:4:5:6:7:8:9 1:2:3:4::5:6:7:8").Split(' ').Select(static id => ("ip", id)),
    ];

    public static T Any<T>(SeededRandom random, params ReadOnlySpan<T> values) => values[(int)random.Below((ulong)values.Length)];

    /// <summary>Generates a setWatches request for random paths, regardless of which watches the client has actually set.</summary>
    public Request.SetWatches SetWatches(SeededRandom random, Zxid seen) => new(
        Any(random, OpCode.SetWatches, OpCode.SetWatches2), new(seen.Value - (long)random.Below(8)),
        Several(random, Path), Several(random, Path), Several(random, Path), [Path(random)], [Path(random)]);

    private void AddUnusualKinds()
    {
        if (_workload.Schemes)
            _kinds.AddRange(
            [
                (120, random => new Request.Create(OpCode.Create2, Child(random), Data(random), AnyList(random))),
                (120, random => new Request.SetAcl(Child(random), AnyList(random))),
                (40, random => new Request.Multi([new Request.Delete(Child(random)), Create(random) with { Acl = AnyList(random) }])),
                (40, random => new Request.Read(OpCode.GetAcl, Child(random))),
                (20, _ => new Request.Plain(OpCode.WhoAmI)),
                (20, Credentials),
            ]);
        if (_workload.Quotas)
            _kinds.AddRange(
            [
                (250, QuotaWrite),
                (80, random => new Request.Multi(Several(random, d => One(d, 2) ? QuotaWrite(d) : Part(d)))),
                (80, random => new Request.Read(OpCode.GetData, Quota(random) + PathRules.QuotaStats, One(random, 4))),
            ]);
        if (_workload.Bulk)
            _kinds.Add((1500, BulkRequest));
        if (_workload.LargeData)
            _kinds.AddRange(
            [
                (300, random => new Request.Create(OpCode.Create, LargeZnode(random), LargeData(random), Acl.Open)),
                (300, random => new Request.SetData(LargeZnode(random), LargeData(random))),
                (2400, random => new Request.Read(OpCode.GetData, LargeZnode(random), One(random, 4))),
                (200, random => new Request.MultiRead([.. Several(random, d => new Request.Read(OpCode.GetData, LargeZnode(d)))])),
                (200, random => new Request.Sync(LargeZnode(random))),
            ]);
        if (_workload.Extremes)
            _kinds.AddRange(
            [
                (200, random => OnPath(random, OddPath(random))),
                (50, OddCreate),
                (60, random => new Request.Multi([Part(random), One(random, 2) ? OddCreate(random) : OnPath(random, OddPath(random))])),
                (5, _ => new Request.Multi([])),
                (10, LargeWrite),
                (40, DeepCreate),
            ]);
    }

    private string LargeZnode(SeededRandom random) => $"/large-{Name(random)}";

    /// <summary>Generates 17,000 to 30,000 bytes of data, made unique by the client and step numbers at its start.</summary>
    private byte[] LargeData(SeededRandom random) =>
        Encoding.UTF8.GetBytes($"{_client}.{_step}".PadRight(17_000 + (int)random.Below(13_000)));

    private string Child(SeededRandom random) => $"{Island(random)}/{Name(random)}";

    private static Request.Auth Credentials(SeededRandom random)
    {
        var (scheme, text) = One(random, 3)
            ? Any(random, ("ip", ""), ("x509", ""), ("ensemble", ""), ("ensemble", EnsembleName), ("digest", "super:secret"))
            : ("digest", Any(random, "user0:secret", "user0:wrong", "no colon", "a:b:c", "üser:secret"));
        return new(scheme, Encoding.UTF8.GetBytes(text));
    }

    /// <summary>
    /// Generates a random ACL. Most entries of a long ACL name users that no client logs in as, because the ACL would otherwise almost
    /// always grant access.
    /// </summary>
    private static Acl AnyList(SeededRandom random)
    {
        var items = new AclItem[One(random, 40) ? 70 : Any(random, 1, 2, 3, 4, 11, 12, 13)];
        for (var i = 0; i < items.Length; i++)
        {
            var (scheme, id) = random.Below((ulong)items.Length) >= 4 ? ("digest", $"other{random.Below(20)}:hash")
                : Any(random, random.Below(16) switch { 0 => InvalidIds, < 4 => OptionalIds, _ => ValidIds });
            items[i] = i > 0 && One(random, 12) ? items[0] : new((Permissions)random.Below(64), scheme, id);
        }
        return new(items);
    }

    private string Quota(SeededRandom random) => PathRules.Quota + Island(random) + Any(random, "", "/a");

    private Request QuotaWrite(SeededRandom random)
    {
        var path = Quota(random) + Any(random, "", PathRules.QuotaLimits, PathRules.QuotaStats);
        var text = Encoding.UTF8.GetBytes(Any(random, "", "count=2,bytes=10;", "count=x,bytes=3x;none;other=1,")
            + Any(random, "", $"countHardLimit={random.Below(16)};", "countHardLimit=2=9;")
            + Any(random, "byteHardLimit=-1", $"byteHardLimit={random.Below(100)}", "byteHardLimit=2100"));
        return random.Below(8) switch
        {
            0 => new Request.Delete(path),
            < 3 => new Request.SetData(path, text),
            _ => new Request.Create(OpCode.Create2, path, text, Acl.Open),
        };
    }

    /// <summary>Draws a path that is invalid or reserved, or has a character at the edge of the allowed ranges.</summary>
    private string OddPath(SeededRandom random) => random.Below(3) switch
    {
        0 => Any(random, "", " ", "a", "a/b", "//a", PathRules.System, PathRules.Quota),
        1 => Island(random) + Any(random, "/", "/.", "/..", "/...", "/./a", "/a\0", "/ä\U0001F600", PathRules.QuotaLimits),
        _ => $"{Island(random)}/{Any<char>(random, "\u001f ~\u007f\u009f\u00a0\ud7ff\ue000\uf8ff\uf900\uffef\ufff0")}",
    };

    private Request OnPath(SeededRandom random, string path) => random.Below(10) switch
    {
        < 3 => Create(random) with { Path = path },
        3 => new Request.Delete(path),
        4 => new Request.SetData(path, Data(random)),
        5 => Any<Request>(random, new Request.SetAcl(path, Acl.Open), new Request.DeleteContainer(path)),
        6 => Any<Request>(random, new Request.Sync(path), new Request.Multi([new Request.Check(path, -1)])),
        _ => new Request.Read(
            Any(random, OpCode.Exists, OpCode.GetData, OpCode.GetChildren2, OpCode.GetAllChildrenNumber, OpCode.GetEphemerals), path),
    };

    private Request.Create OddCreate(SeededRandom random) => new(
        Any(random, OpCode.Create, OpCode.Create2, OpCode.CreateContainer, OpCode.CreateTtl, OpCode.CreateTtl), Child(random), Data(random),
        One(random, 6) ? null : Acl.Open, (int)random.Below(9) - 1, Any(random, -1, 0, 1, 200, (1L << 40) - 1, 1L << 40));

    /// <summary>Generates a setData request whose size is random, exactly at the frame size limit, or one byte over it.</summary>
    private Request.SetData LargeWrite(SeededRandom random)
    {
        const int OtherBytes = 20;   // The bytes of the request other than path and data: the header, two length prefixes and the version.
        var path = Child(random);
        var most = _frameBytes - OtherBytes - path.Length;
        var data = new byte[Any(random, (int)random.Below((ulong)most), most, most + 1)];
        random.Fill(data);
        return new(path, data);
    }

    /// <summary>Draws the next request of a cycle that creates large znodes, keeps them for a while, and deletes most.</summary>
    private Request BulkRequest(SeededRandom random)
    {
        var (round, number) = Math.DivRem(_bulkRequests++, 8 * _workload.KnownNames);
        var path = $"/bulk-{_client}-{number}";
        if (round % 4 != 0)
            return round % 4 == 3 && (number < 24 ? number > 4 : number % 7 > 0)
                ? new Request.Delete(path) : new Request.Read(OpCode.Exists, path);
        var data = new byte[BulkBytes];
        random.Fill(data);
        return new Request.Create(OpCode.Create, path, data, Acl.Open);
    }

    private Request.Create DeepCreate(SeededRandom random) =>
        new(OpCode.Create, string.Concat(Enumerable.Repeat("/d", 1 + _deepCreates++ % 10)), Data(random), Acl.Open);
}
