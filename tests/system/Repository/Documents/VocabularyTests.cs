using System.Text.Json.Serialization.Metadata;
using System.Text.RegularExpressions;
using Quorate.Hosts.Embedded;

namespace Quorate.Tests.Repository.Documents;

/// <summary>
/// Tests that public names use the terms of the user guides ("directory", "reject") rather than the code's internal terms ("folder",
/// "refuse"), because public names cannot change after a release.
/// </summary>
public sealed partial class VocabularyTests
{
    [Fact]
    public void Problem_codes_use_the_words_of_the_guides() =>
        Check(typeof(ProblemKinds).GetFields().Select(static kind => ((ProblemKind)kind.GetValue(null)!).Code));

    [Fact]
    public void Keys_use_the_words_of_the_guides() => Check(ConfigKeys.Honoured.Select(static key => key.Name));

    [Fact]
    public void The_public_API_uses_the_words_of_the_guides() => Check(MarkdownFile.Files("PublicAPI.*.txt").SelectMany(File.ReadLines));

    [Fact]
    public void The_fields_of_status_use_the_words_of_the_guides() => Check(FieldsOf(ControlJson.Default.ServerStatus));

    private static void Check(IEnumerable<string> names)
    {
        Assert.NotEmpty(names);
        Assert.DoesNotContain(names, WordOfTheCode().IsMatch);
    }

    private static IEnumerable<string> FieldsOf(JsonTypeInfo type)
    {
        if (type.ElementType is { } element)
            return FieldsOf(type.Options.GetTypeInfo(element));
        return type.Properties.Where(static property => property.Get is not null)
            .SelectMany(property => FieldsOf(type.Options.GetTypeInfo(property.PropertyType)).Prepend(property.Name));
    }

    [GeneratedRegex("(?i)birth|computer|damage|folder|probation|refus|stranger|wanted|(?<!stand)alone")]
    private static partial Regex WordOfTheCode();
}
