using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using static Microsoft.CodeAnalysis.CSharp.SyntaxFactory;

namespace Quorate.Mutation;

/// <summary>The kinds of change that a mutant can make to the kernel's code.</summary>
internal enum MutationOperator
{
    /// <summary>Swaps <c>&lt;</c> with <c>&lt;=</c>, or <c>&gt;</c> with <c>&gt;=</c>.</summary>
    Boundary,
    /// <summary>A call, an assignment or an increment is left out.</summary>
    Omit,
    /// <summary>A condition, or an operand of a conjunction, is always true.</summary>
    True,
    /// <summary>A condition, or an operand of a disjunction, is always false.</summary>
    False,
}

/// <summary>A possible mutant: a syntax node in the kernel, and the mutation operator to apply to it.</summary>
internal sealed record MutationSite(SyntaxNode Node, MutationOperator Operator)
{
    private static readonly string Switch = $"global::{typeof(MutantSwitch).FullName}";
    private static readonly StatementSyntax CountIteration = ParseStatement($"{Switch}.{nameof(MutantSwitch.CountIteration)}();");

    /// <summary>
    /// The mutant's name in the form <c>file:line:column+length:operator</c>, such as kernel/server/InputPasses.cs:30:13+11:True.
    /// </summary>
    public string Name
    {
        get
        {
            var start = Node.GetLocation().GetLineSpan().StartLinePosition;
            return $"{Node.SyntaxTree.FilePath}:{start.Line + 1}:{start.Character + 1}+{Node.Span.Length}:{Operator}";
        }
    }

    /// <summary>The unmutated source code at this site, joined into one line for the report.</summary>
    public string Code => string.Join(' ', Node.ToString().Split('\n', StringSplitOptions.TrimEntries));

    /// <summary>
    /// Returns all mutation sites in the given file. Assertions and invariant checks are skipped, because disabling them does not change
    /// the behavior of a correct kernel.
    /// </summary>
    public static IEnumerable<MutationSite> In(SyntaxTree source) =>
        source.GetRoot().DescendantNodes(static node => !IsCheckingCode(node)).SelectMany(At);

    /// <summary>
    /// Instruments a source file: inserts the sampled mutants, each behind a <c>MutantSwitch.IsOn</c> check, and adds an iteration counter
    /// to every loop to detect hangs.
    /// </summary>
    public static SyntaxTree Apply(SyntaxTree source, IReadOnlyList<MutationSite> sample)
    {
        var root = source.GetRoot();
        // If a node has several mutants, apply the Boundary one first. It rewrites the comparison itself, which the others wrap in a larger
        // expression.
        var mutants = sample.Index().Where(it => it.Item.Node.SyntaxTree == source).OrderBy(static it => it.Item.Operator)
            .ToLookup(static it => it.Item.Node);
        var nodes = root.DescendantNodes().Where(node => mutants.Contains(node) || IsLoopBody(node));
        var mutated = root.ReplaceNodes(nodes, (original, node) =>
        {
            foreach (var (number, site) in mutants[original])
                node = site.Mutate(node, number);
            return IsLoopBody(original) ? Block(CountIteration, (StatementSyntax)node) : node;
        });
        return source.WithRootAndOptions(mutated, source.Options);
    }

    /// <summary>
    /// Returns whether the code still compiles with this mutant. For example, omitting an assignment can leave a variable unassigned.
    /// </summary>
    public bool CompilesIn(Compilation compilation)
    {
        var source = Node.SyntaxTree;
        var mutated = source.WithRootAndOptions(source.GetRoot().ReplaceNode(Node, Mutate(Node, 0).WithTriviaFrom(Node)), source.Options);
        var member = mutated.GetRoot().FindToken(Node.SpanStart).Parent!.FirstAncestorOrSelf<MemberDeclarationSyntax>()!;
        var model = compilation.ReplaceSyntaxTree(source, mutated).GetSemanticModel(mutated);
        return model.GetDiagnostics(member.Span).All(static it => it.Severity != DiagnosticSeverity.Error);
    }

    private static IEnumerable<MutationSite> At(SyntaxNode node) => node switch
    {
        ExpressionStatementSyntax statement when !IsAssertion(statement.Expression) => [new(node, MutationOperator.Omit)],
        IfStatementSyntax statement => BothWays(statement.Condition),
        ConditionalExpressionSyntax choice => BothWays(choice.Condition),
        BinaryExpressionSyntax all when all.IsKind(SyntaxKind.LogicalAndExpression) => Operands(all, MutationOperator.True),
        BinaryExpressionSyntax any when any.IsKind(SyntaxKind.LogicalOrExpression) => Operands(any, MutationOperator.False),
        BinaryExpressionSyntax comparison when OtherBoundary(comparison) is not null => [new(node, MutationOperator.Boundary)],
        _ => [],
    };

    private static MutationSite[] BothWays(ExpressionSyntax condition) =>
        [new(condition, MutationOperator.True), new(condition, MutationOperator.False)];

    private static IEnumerable<MutationSite> Operands(BinaryExpressionSyntax chain, MutationOperator neutral) =>
        chain.ChildNodes().Where(operand => operand.RawKind != chain.RawKind).Select(operand => new MutationSite(operand, neutral));

    private static string? OtherBoundary(BinaryExpressionSyntax comparison) => comparison.OperatorToken.Text switch
    {
        "<" => "<=",
        "<=" => "<",
        ">" => ">=",
        ">=" => ">",
        _ => null,
    };

    private static bool IsCheckingCode(SyntaxNode node) => node switch
    {
        CompilationUnitSyntax => IsCheckingFile(Path.GetFileName(node.SyntaxTree.FilePath)),
        MethodDeclarationSyntax method => method.Identifier.Text == "CheckInvariants",
        _ => IsAssertion(node),
    };

    private static bool IsCheckingFile(string name) =>
        name is "Invariant.cs" or "Tree.Audit.cs" || name.EndsWith(".Invariants.cs", StringComparison.Ordinal);

    private static bool IsAssertion(SyntaxNode node) =>
        node is InvocationExpressionSyntax call && call.Expression.ToString().StartsWith("Invariant.", StringComparison.Ordinal);

    private static bool IsLoopBody(SyntaxNode node) => node is StatementSyntax
        && node.Parent is WhileStatementSyntax or DoStatementSyntax or ForStatementSyntax or CommonForEachStatementSyntax;

    /// <summary>
    /// Rewrites the given node so that the mutation can be switched on at run time. A condition that is forced to true or false is still
    /// evaluated first. That preserves its side effects, and marks the mutant as reached only when it would change the result.
    /// </summary>
    private SyntaxNode Mutate(SyntaxNode node, int number)
    {
        var isOn = $"{Switch}.{nameof(MutantSwitch.IsOn)}({number})";
        switch (Operator)
        {
            case MutationOperator.Omit:
                return ParseStatement($"{{ if (!{isOn}) {node} }}");
            case MutationOperator.True:
                return ParseExpression($"(({node}) || {isOn})");
            case MutationOperator.False:
                return ParseExpression($"(({node}) && !{isOn})");
            default:
                var comparison = (BinaryExpressionSyntax)node;
                return ParseExpression($"({isOn} ? ({comparison.Left} {OtherBoundary(comparison)} {comparison.Right}) : ({node}))");
        }
    }
}
