using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using static Microsoft.CodeAnalysis.CSharp.SyntaxFactory;

namespace Quorate.Mutation;

/// <summary>The ways in which a mutant differs from the kernel.</summary>
internal enum MutationOperator
{
    /// <summary>A comparison gives the opposite result for equal operands.</summary>
    Boundary,
    /// <summary>A call, an assignment or an increment is left out.</summary>
    Omit,
    /// <summary>A condition, or an operand of a conjunction, is always true.</summary>
    True,
    /// <summary>A condition, or an operand of a disjunction, is always false.</summary>
    False,
}

/// <summary>A possible mutant: a piece of a source, and what to do with it.</summary>
internal sealed record MutationSite(SyntaxNode Node, MutationOperator Operator)
{
    private static readonly string Switch = $"global::{typeof(MutantSwitch).FullName}";
    private static readonly StatementSyntax CountIteration = ParseStatement($"{Switch}.{nameof(MutantSwitch.CountIteration)}();");

    /// <summary>The name, as in kernel/server/InputPasses.cs:30:13+11:True, with the line, the column and the length of the code.</summary>
    public string Name
    {
        get
        {
            var start = Node.GetLocation().GetLineSpan().StartLinePosition;
            return $"{Node.SyntaxTree.FilePath}:{start.Line + 1}:{start.Character + 1}+{Node.Span.Length}:{Operator}";
        }
    }

    /// <summary>The original code in one line.</summary>
    public string Code => string.Join(' ', Node.ToString().Split('\n', StringSplitOptions.TrimEntries));

    /// <summary>Returns all sites of a source. Checking code has none, because a correct kernel works the same without it.</summary>
    public static IEnumerable<MutationSite> In(SyntaxTree source) =>
        source.GetRoot().DescendantNodes(static node => !IsCheckingCode(node)).SelectMany(At);

    /// <summary>
    /// Rewrites a source file: adds its sampled mutants, each guarded by the switch, and an iteration counter to every loop.
    /// </summary>
    public static SyntaxTree Apply(SyntaxTree source, IReadOnlyList<MutationSite> sample)
    {
        var root = source.GetRoot();
        // Apply a Boundary mutant before others at the same node, because it needs the unwrapped comparison.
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

    /// <summary>Returns whether the mutant compiles. One that leaves a variable unassigned does not.</summary>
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
    /// Adds a switchable mutant to a node. A forced condition keeps its side effects, and counts as reached only if the mutant would change
    /// its value.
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
