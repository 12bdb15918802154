using System.Collections.Immutable;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Diagnostics;
using Microsoft.CodeAnalysis.Operations;

namespace Cluster.Buckets.Analyzer;

/// <summary>
/// Points to collections where a program gives a bucket a class of its own. [Obsolete] cannot do that: it is a warning, which fails
/// some builds, and it would also mark the same methods for JSON and BSON.
/// </summary>
[DiagnosticAnalyzer(LanguageNames.CSharp, LanguageNames.VisualBasic)]
internal sealed class TypedCallNotice : DiagnosticAnalyzer
{
    private static readonly DiagnosticDescriptor Rule = new(
        "CLUSTER002",
        "Keep objects in the collections of a DocumentStore",
        "This call on a bucket is for older programs. New ones use DocumentStore.Collection<{0}>(), which has its own ids and filters.",
        "Usage",
        DiagnosticSeverity.Info,
        isEnabledByDefault: true);

    public override ImmutableArray<DiagnosticDescriptor> SupportedDiagnostics => ImmutableArray.Create(Rule);

    public override void Initialize(AnalysisContext context)
    {
        context.ConfigureGeneratedCodeAnalysis(GeneratedCodeAnalysisFlags.None);
        context.EnableConcurrentExecution();
        context.RegisterOperationAction(Examine, OperationKind.Invocation);
    }

    private static void Examine(OperationAnalysisContext context)
    {
        if (((IInvocationOperation)context.Operation).TargetMethod is not { TypeArguments.Length: 1 } method) return;
        if (method.ContainingAssembly?.Name != "Cluster.Buckets") return;
        if (method.ContainingType.Name is not ("Bucket" or "BucketTransaction" or "IBucket" or "BucketBatch" or "BucketIndexes")) return;
        var type = method.TypeArguments[0];
        if (IsModel(type)) context.ReportDiagnostic(Diagnostic.Create(Rule, context.Operation.Syntax.GetLocation(), type.Name));
    }

    /// <summary>JSON text, BSON, anonymous objects and updates are not objects of the program's own classes.</summary>
    private static bool IsModel(ITypeSymbol type) =>
        type is INamedTypeSymbol { IsAnonymousType: false, SpecialType: SpecialType.None }
        && type.ContainingAssembly?.Name is not ("MongoDB.Bson" or "Cluster.Buckets" or "System.Text.Json");
}
