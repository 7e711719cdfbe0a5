using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Consensus;

/// <summary>The body of a vote or pre-vote request.</summary>
/// <param name="Term">The term of the election. For a pre-vote, this is the term that the candidate would start.</param>
/// <param name="LastIndex">The index of the candidate's last entry.</param>
/// <param name="LastTerm">The term of the candidate's last entry.</param>
/// <param name="Forced">
/// Whether a leader requested this election itself. The receiver then grants its vote even if it has heard the leader recently.
/// </param>
/// <param name="Priority">The candidate's priority in a pre-vote; otherwise 0.</param>
internal readonly record struct VoteRequest(Term Term, LogIndex LastIndex, Term LastTerm, bool Forced, int Priority = 0)
{
    public const int Bytes = 18;

    public void Write(Span<byte> body)
    {
        var fields = new FieldWriter(body);
        fields.UInt(Term.Value);
        fields.ULong(LastIndex.Value);
        fields.UInt(LastTerm.Value);
        fields.Byte(Forced ? (byte)1 : (byte)0);
        fields.Byte((byte)Priority);
    }

    public static VoteRequest Read(ReadOnlySpan<byte> body)
    {
        var fields = new FieldReader(body);
        return new(new(fields.UInt()), new(fields.ULong()), new(fields.UInt()), fields.Byte() != 0, fields.Byte());
    }
}

/// <summary>The body of the response to a <see cref="VoteRequest"/>.</summary>
/// <param name="Term">The term of the election.</param>
/// <param name="Granted">Whether the candidate gets the vote.</param>
internal readonly record struct VoteResponse(Term Term, bool Granted)
{
    public const int Bytes = 5;

    public void Write(Span<byte> body)
    {
        var fields = new FieldWriter(body);
        fields.UInt(Term.Value);
        fields.Byte(Granted ? (byte)1 : (byte)0);
    }

    public static VoteResponse Read(ReadOnlySpan<byte> body)
    {
        var fields = new FieldReader(body);
        return new(new(fields.UInt()), fields.Byte() != 0);
    }
}
