using System.Linq.Expressions;
using Microsoft.EntityFrameworkCore.Query;
using Microsoft.EntityFrameworkCore.Query.Internal;

namespace Cluster.Sqlite.EntityFrameworkCore;

/// <summary>Finds the statements of a split query in what EF Core has compiled, and gives them to a <see cref="SplitQuery"/>.</summary>
internal sealed class SplitQueryCompiler(
    ShapedQueryCompilingExpressionVisitorDependencies dependencies, RelationalShapedQueryCompilingExpressionVisitorDependencies relational,
    QueryCompilationContext context) : RelationalShapedQueryCompilingExpressionVisitor(dependencies, relational, context)
{
    private const string Resolver = "relationalCommandResolver";

    protected override Expression VisitShapedQuery(ShapedQueryExpression shapedQueryExpression)
    {
        var compiled = base.VisitShapedQuery(shapedQueryExpression);

        // The source code of a precompiled query cannot name this package's internal types.
        if (QueryCompilationContext.IsPrecompiling || compiled is not MethodCallExpression create) return compiled;
        int loaderAt = IndexOf(create, QueryCompilationContext.IsAsync ? "relatedDataLoadersAsync" : "relatedDataLoaders");
        var finder = new PartFinder();
        if (loaderAt >= 0) finder.Visit(create.Arguments[loaderAt]);
        if (finder.Parts.Count == 0) return compiled;

        var query = Expression.Variable(typeof(SplitQuery));
        var parts = Expression.NewArrayInit(typeof(SplitPart), finder.Parts);
        Expression[] arguments = [.. create.Arguments];
        Wrap(IndexOf(create, Resolver), nameof(SplitQuery.Resolver));
        Wrap(loaderAt, QueryCompilationContext.IsAsync ? nameof(SplitQuery.AsyncLoader) : nameof(SplitQuery.Loader));
        var creation = Expression.New(typeof(SplitQuery).GetConstructors()[0], arguments[0], parts);
        return Expression.Block([query], Expression.Assign(query, creation), create.Update(null, arguments));

        void Wrap(int at, string method) => arguments[at] = Expression.Call(query, method, null, arguments[at]);
    }

    private static int IndexOf(MethodCallExpression call, string parameter) =>
        Array.FindIndex(call.Method.GetParameters(), one => one.Name == parameter);

    internal sealed class Factory(
        ShapedQueryCompilingExpressionVisitorDependencies dependencies,
        RelationalShapedQueryCompilingExpressionVisitorDependencies relational) : IShapedQueryCompilingExpressionVisitorFactory
    {
        public ShapedQueryCompilingExpressionVisitor Create(QueryCompilationContext queryCompilationContext) =>
            new SplitQueryCompiler(dependencies, relational, queryCompilationContext);
    }

    /// <summary>Each call that fills a collection has one statement. The calls for its own collections are among its arguments.</summary>
    private sealed class PartFinder : ExpressionVisitor
    {
        private int _parent = SplitPart.Root;

        public List<Expression> Parts { get; } = [];

        protected override Expression VisitExtension(Expression node) => node;

        protected override Expression VisitMethodCall(MethodCallExpression node)
        {
            if (!node.Arguments.Any(argument => argument.Type == typeof(RelationalCommandResolver))) return base.VisitMethodCall(node);
            int parent = _parent;
            _parent = Parts.Count;
            Parts.Add(Expression.New(
                typeof(SplitPart).GetConstructors()[0], Expression.Constant(parent), Argument("collectionId"), Argument(Resolver),
                Argument("readerColumns")));
            base.VisitMethodCall(node);
            _parent = parent;
            return node;

            Expression Argument(string name) => node.Arguments[IndexOf(node, name)];
        }
    }
}
