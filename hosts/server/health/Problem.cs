using System.Text.Json.Serialization;

namespace Quorate.Hosts.Embedded;

/// <summary>Whether a problem makes quorate status fail.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<Severity>))]
internal enum Severity
{
    // Error must be the first (default) value, so that a problem deserialized without a severity counts as an error.
    [JsonStringEnumMemberName("error")]
    Error,
    [JsonStringEnumMemberName("note")]
    Note,
}

/// <summary>A kind of problem. Its code never changes, and is a heading in hosts/docs/operating/problems.md.</summary>
internal sealed record ProblemKind(string Code, Severity Severity)
{
    /// <summary>Creates a problem of this kind that is attributed to the given member.</summary>
    public Problem At(int member, string detail, string nextStep = "") => new(Code, Severity, member, detail, nextStep);

    /// <summary>
    /// Creates a problem of this kind without a member id, because it affects the whole cluster or the id is filled in later.
    /// </summary>
    public Problem With(string detail, string nextStep = "") => new(Code, Severity, Member: null, detail, nextStep);
}

/// <summary>
/// A problem with one member or with the cluster. Detail and NextStep are text for operators; programs must rely on Code instead.
/// </summary>
/// <param name="Code">The code of its kind. A member with a newer release can send one that is not in the catalogue.</param>
/// <param name="Severity">The severity of its kind.</param>
/// <param name="Member">The id of the member that has the problem; null for the ensemble.</param>
/// <param name="Detail">What is wrong.</param>
/// <param name="NextStep">What to do; empty if the detail is a log or startup message that already includes the remedy.</param>
internal sealed record Problem(string Code, Severity Severity, int? Member, string Detail, string NextStep)
{
    /// <summary>
    /// The configuration keys whose rolling change temporarily causes this problem. quorate status --changing KEY ignores the problem for
    /// these keys.
    /// </summary>
    public IReadOnlyList<string> ExpectedWhileChanging
    {
        get => field ?? [];   // The field is null if the deserialized JSON omitted it.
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
