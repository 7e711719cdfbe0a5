using System.Collections;
using System.Text;
using Quorate.Hosts.Embedded;
using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>Tests that a zoo.cfg, as operators save it and type its paths, is understood or rejected.</summary>
public sealed class TypedZooCfgTests : IDisposable
{
    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("utf-8"), InlineData("utf-16"), InlineData("utf-16BE"), InlineData("utf-32")]
    public void The_server_and_the_commands_decode_a_zoo_cfg_alike(string encoding) =>
        Assert.Equal(("/données", "/données"), DataDirs(Save("dataDir=/données", Encoding.GetEncoding(encoding))));

    [Fact]
    public void Invalid_bytes_in_a_comment_do_not_change_the_values()
    {
        File.WriteAllBytes(_folder["zoo.cfg"], [.. "# r"u8, 0xe9, .. "seau\nclientPort=1\ndataDir=/données\n"u8]);
        Assert.Equal(("/données", "/données"), DataDirs(_folder["zoo.cfg"]));
    }

    [Theory]
    [InlineData("dataDir=/données"), InlineData("superUser=j\\\n  ürg")]
    public void Invalid_bytes_in_a_value_are_rejected(string line) =>
        AssertRejected(Save(line, Encoding.Latin1), "line 2 is not valid UTF-8", @"\u00e9");

    [Theory]
    [InlineData("\"/mnt/data\"", "quotes"), InlineData("'/mnt/data'", "quotes"), InlineData("“/mnt/data”", "quotes")]
    [InlineData("~/data", "not expanded"), InlineData("$HOME/data", "not expanded"), InlineData("/mnt/${ID}/data", "not expanded")]
    [InlineData("%APPDATA%/data", "not expanded"), InlineData("/mnt/{{ id }}", "not expanded")]
    [InlineData("/mnt/data # the SSD", "comment"), InlineData("/mnt/data\t#SSD", "comment")]
    [InlineData(@"D:\zookeeper\data", "backslash"), InlineData("/mnt/data\u200b", "invisible"), InlineData("file:///mnt/data", "URL")]
    public void A_path_that_would_name_another_directory_is_rejected(string path, string cause)
    {
        AssertRejected(Save($"dataDir={path}"), "dataDir=", cause);
        AssertRejected(Save($"dataDir=/d\ndataLogDir={path}"), "dataLogDir=", cause);
    }

    [Fact]
    public void Quotes_that_an_env_file_kept_are_rejected()
    {
        var config = new ZooConfig().AddEnvironment(new Hashtable { ["QUORATE_DATA_DIR"] = "\"/mnt/data\"" });
        Assert.Contains("QUORATE_DATA_DIR", Assert.Throws<StartRefusedException>(config.Build).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("superblock"), InlineData("version-2/snapshot.0")]
    public void An_oddly_named_directory_is_accepted_only_if_it_holds_data(string file)
    {
        var odd = _folder["data # SSD"];
        var config = Save($"dataDir={PropertiesFile.Quote(odd)}");
        Directory.CreateDirectory(odd);
        AssertRejected(config, "comment");
        Touch(Path.Combine(odd, file));
        Assert.Equal((odd, odd), DataDirs(config));
    }

    [Theory]
    [InlineData("my data"), InlineData("c#"), InlineData("DATA~1"), InlineData("d$"), InlineData("$existing/new")]
    public void An_unusual_but_unambiguous_path_is_accepted(string name)
    {
        Directory.CreateDirectory(_folder["$existing"]);
        Assert.Equal((_folder[name], _folder[name]), DataDirs(Save($"dataDir={PropertiesFile.Quote(_folder[name])}")));
    }

    [Theory]
    [InlineData("donnÃ©es"), InlineData("donn??es")]
    public void The_directory_that_ZooKeeper_made_of_an_accented_name_is_named_with_a_line_that_works(string name)
    {
        Assert.SkipWhen(OperatingSystem.IsWindows() && name.Contains('?', StringComparison.Ordinal), "not a valid name on Windows");
        Touch(Path.Combine(_folder[name], "version-2", "log.1"));
        var line = $"dataDir={PropertiesFile.QuoteAsAscii(_folder[name])}";
        AssertRejected(Save($"dataDir={PropertiesFile.Quote(_folder["données"])}"), $"the data is in {_folder[name]}", line);
        Assert.Equal(_folder[name], ZooKeeperFiles.Of(Save(line, Encoding.ASCII)).DataDir);
    }

    private static (string Server, string? Commands) DataDirs(string config) =>
        (new ZooConfig().AddFile(config).Build().DataDir, ZooKeeperFiles.Folders(config).DataDir);

    private static void AssertRejected(string config, params string[] words)
    {
        var ofServer = Assert.Throws<StartRefusedException>(() => new ZooConfig().AddFile(config).Build());
        var ofImporter = Assert.Throws<StartRefusedException>(() => ZooKeeperFiles.Of(config));
        foreach (var message in (string[])[ofServer.Message, ofImporter.Message])
            Assert.All(words, word => Assert.Contains(word, message, StringComparison.Ordinal));
    }

    private static void Touch(string file)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(file)!);
        File.WriteAllText(file, "");
    }

    private string Save(string lines, Encoding? encoding = null)
    {
        File.WriteAllText(_folder["zoo.cfg"], $"clientPort=1\n{lines}\n", encoding ?? new UTF8Encoding());
        return _folder["zoo.cfg"];
    }
}
