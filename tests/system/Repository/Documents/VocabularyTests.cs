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
    public void Problem_codes_contain_no_internal_terminology() =>
        Check(typeof(ProblemKinds).GetFields().Select(static kind => ((ProblemKind)kind.GetValue(null)!).Code));

    [Fact]
    public void Configuration_keys_contain_no_internal_terminology() => Check(ConfigKeys.Honoured.Select(static key => key.Name));

    [Fact]
    public void Public_API_names_avoid_internal_terminology() => Check(MarkdownFile.Files("PublicAPI.*.txt").SelectMany(File.ReadLines));

    [Fact]
    public void Status_JSON_field_names_contain_no_internal_terminology() => Check(FieldsOf(ControlJson.Default.ServerStatus));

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
