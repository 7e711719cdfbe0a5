using System.Text.Json.Serialization;

namespace Quorate.Hosts.Embedded;

/// <summary>Whether a problem makes quorate status fail.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<Severity>))]
internal enum Severity
{
    // First, so that a report without a severity counts as an error.
    [JsonStringEnumMemberName("error")]
    Error,
    [JsonStringEnumMemberName("note")]
    Note,
}

/// <summary>A kind of problem. Its code never changes, and is a heading in hosts/docs/operating/problems.md.</summary>
internal sealed record ProblemKind(string Code, Severity Severity)
{
    /// <summary>Creates a problem of a member.</summary>
    public Problem At(int member, string detail, string nextStep = "") => new(Code, Severity, member, detail, nextStep);

    /// <summary>Creates a problem of the ensemble, or of a machine whose member the rule does not know.</summary>
    public Problem With(string detail, string nextStep = "") => new(Code, Severity, Member: null, detail, nextStep);
}

/// <summary>Something that is wrong with a member, or with the ensemble. Only people read Detail and NextStep.</summary>
/// <param name="Code">The code of its kind. A member with a newer release can send one that is not in the catalogue.</param>
/// <param name="Severity">The severity of its kind.</param>
/// <param name="Member">The id of the member that has the problem; null for the ensemble.</param>
/// <param name="Detail">What is wrong.</param>
/// <param name="NextStep">What to do; empty if the detail is a log or startup message that already includes the remedy.</param>
internal sealed record Problem(string Code, Severity Severity, int? Member, string Detail, string NextStep)
{
    /// <summary>The keys whose rolling change causes this problem for a while.</summary>
    public IReadOnlyList<string> ExpectedWhileChanging
    {
        get => field ?? [];   // JSON may lack the list
        init;
    }

    /// <summary>The detail and the next step.</summary>
    [JsonIgnore]
    public string Text => $"{Detail} {NextStep}".Trim();

    /// <summary>The next step with a reference to the guide, for messages that do not otherwise show the problem code.</summary>
    [JsonIgnore]
    public string Advice => $"{NextStep} See {Wording.Guide}, {Code}.".Trim();

    public bool Is(ProblemKind kind) => Code == kind.Code;

    /// <summary>Marks this problem as expected during a rolling change of any of the given keys.</summary>
    public Problem WhileChanging(params string[] keys) => this with { ExpectedWhileChanging = keys };

    public override string ToString() => Text;
}
