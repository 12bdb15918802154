using System.Diagnostics.CodeAnalysis;
using System.Linq.Expressions;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Query;
using Microsoft.EntityFrameworkCore.Query.SqlExpressions;
using Microsoft.EntityFrameworkCore.Sqlite.Query.Internal;
using Microsoft.Extensions.DependencyInjection;

namespace Cluster.Sqlite.EntityFrameworkCore.Rules;

/// <summary>Writes a translated query so that SQLite compares, sorts, divides and rounds as another server does.</summary>
internal sealed class QueryWriter(QuerySqlGeneratorDependencies dependencies, DatabaseServer server) : SqliteQuerySqlGenerator(dependencies)
{
    private bool IsPostgreSql => server == DatabaseServer.PostgreSql;

    /// <summary>SQLite gives a computed value no collation, or that of any part which names one. So each names its own.</summary>
    [return: NotNullIfNotNull(nameof(node))]
    public override Expression? Visit(Expression? node)
    {
        if (node is JsonScalarExpression or ColumnExpression { Column: null, Name: "value" } && CastOf(node) is { } ending)
        {
            // JSON can spell a number in two ways, and SQLite cannot know which are decimals.
            Sql.Append("CAST(");
            base.Visit(node);
            Sql.Append(ending);
            return node;
        }

        bool isComputed = node is SqlFunctionExpression or SqlBinaryExpression or SqlUnaryExpression or CaseExpression
            or ScalarSubqueryExpression or JsonScalarExpression or ColumnExpression { Name: "value" or "Value" };
        if (!isComputed || StoredType.Of(((SqlExpression)node!).TypeMapping)?.Collation is not { } collation) return base.Visit(node);
        bool hasOffset = node is JsonScalarExpression or ColumnExpression { Column: null }
            && ((SqlExpression)node).TypeMapping!.Converter == Converters.OffsetToUtc;
        Sql.Append(hasOffset ? $"{RuleFunctions.Utc}(" : "(");
        base.Visit(node);
        Sql.Append($") COLLATE {collation}");
        return node;
    }

    /// <summary>The column of a UNION has the collation of its first arm, which may be a constant.</summary>
    protected override Expression VisitProjection(ProjectionExpression projectionExpression)
    {
        base.VisitProjection(projectionExpression.Update(WithDecimalCollation(projectionExpression.Expression)));

        // EF Core leaves out an alias that repeats the column's name, which a cast or a function around the column hides.
        if (projectionExpression is { Alias: "value", Expression: ColumnExpression { Name: "value" } }) Sql.Append(" AS \"value\"");
        return projectionExpression;
    }

    /// <summary>IN compares with a list by the collation of its left side alone.</summary>
    protected override void GenerateIn(InExpression inExpression, bool negated)
    {
        var item = WithDecimalCollation(inExpression.Item);
        base.GenerateIn(inExpression.Update(item, inExpression.Subquery, inExpression.Values, inExpression.ValuesParameter), negated);
    }

    /// <summary>SQLite takes a negative limit for none, and a negative offset for zero.</summary>
    protected override void GenerateLimitOffset(SelectExpression selectExpression)
    {
        if (selectExpression is { Limit: null, Offset: null }) return;
        Sql.AppendLine().Append("LIMIT ");
        Visit(selectExpression.Limit is { } limit ? RowCount(limit) : new SqlFragmentExpression("-1"));
        if (selectExpression.Offset is not { } offset) return;
        Sql.Append(" OFFSET ");
        Visit(RowCount(offset));
    }

    protected override Expression VisitCollate(CollateExpression collateExpression)
    {
        Visit(collateExpression.Operand);
        if (collateExpression.Collation != "EF_DECIMAL") Sql.Append($" COLLATE {collateExpression.Collation}");
        return collateExpression;
    }

    protected override Expression VisitOrdering(OrderingExpression orderingExpression)
    {
        var key = orderingExpression.Expression;
        if (key is SqlConstantExpression or SqlParameterExpression) return base.VisitOrdering(orderingExpression);
        base.VisitOrdering(orderingExpression.Update(InOrder(key)));
        if (IsPostgreSql && (key is CollateExpression collated ? collated.Operand : key) is not ColumnExpression { IsNullable: false })
            Sql.Append(orderingExpression.IsAscending ? " NULLS LAST" : " NULLS FIRST");
        return orderingExpression;
    }

    protected override Expression VisitSqlBinary(SqlBinaryExpression sqlBinaryExpression)
    {
        var (left, right) = (sqlBinaryExpression.Left, sqlBinaryExpression.Right);
        base.VisitSqlBinary(sqlBinaryExpression.OperatorType switch
        {
            ExpressionType.Divide or ExpressionType.Modulo => sqlBinaryExpression.Update(left, Divisor(right)),
            ExpressionType.LessThan or ExpressionType.LessThanOrEqual or ExpressionType.GreaterThan or ExpressionType.GreaterThanOrEqual
                when right is not CollateExpression => sqlBinaryExpression.Update(InOrder(left), right),
            _ => sqlBinaryExpression,
        });
        return sqlBinaryExpression;
    }

    /// <summary>PostgreSQL rounds a fraction that becomes an integer.</summary>
    protected override Expression VisitSqlUnary(SqlUnaryExpression sqlUnaryExpression)
    {
        var number = sqlUnaryExpression.Operand;
        bool isFraction = Type.GetTypeCode(number.Type) is TypeCode.Single or TypeCode.Double or TypeCode.Decimal;
        bool becomesWhole = sqlUnaryExpression.OperatorType == ExpressionType.Convert
            && Type.GetTypeCode(sqlUnaryExpression.Type) is >= TypeCode.SByte and <= TypeCode.UInt64;
        if (!IsPostgreSql || !isFraction || !becomesWhole) return base.VisitSqlUnary(sqlUnaryExpression);
        var mode = number.Type == typeof(decimal) ? MidpointRounding.AwayFromZero : MidpointRounding.ToEven;
        base.VisitSqlUnary(sqlUnaryExpression.Update(Rounded(number, 0, mode)));
        return sqlUnaryExpression;
    }

    protected override Expression VisitSqlFunction(SqlFunctionExpression sqlFunctionExpression)
    {
        base.VisitSqlFunction((sqlFunctionExpression.Name, sqlFunctionExpression.Arguments) switch
        {
            _ when !sqlFunctionExpression.IsBuiltIn => sqlFunctionExpression,
            ("lower", [var text]) => Call(RuleFunctions.Lower, text),
            ("upper", [var text]) => Call(RuleFunctions.Upper, text),
            ("instr", [var text, var part]) when IsCaseless(text) =>
                Call("instr", Call(RuleFunctions.Lower, text), Call(RuleFunctions.Lower, part)),
            ("trim" or "ltrim" or "rtrim", [var text]) when IsPostgreSql =>
                Call(sqlFunctionExpression.Name, text, new SqlFragmentExpression("char(32, 9, 10, 13)")),
            ("ef_divide" or "ef_mod" or "mod", [var left, var right]) => Call(sqlFunctionExpression.Name, left, Divisor(right)),
            ("MIN" or "MAX", [var value]) => Call(sqlFunctionExpression.Name, InOrder((value as DistinctExpression)?.Operand ?? value)),
            _ => sqlFunctionExpression,
        });
        return sqlFunctionExpression;
    }

    /// <summary>SQLite's LIKE ignores the case of exactly the ASCII letters, which neither server does.</summary>
    protected override void GenerateLike(LikeExpression likeExpression, bool negated)
    {
        var text = likeExpression.Match;
        var escape = likeExpression.EscapeChar ?? new SqlFragmentExpression("''");
        var pattern = Call(RuleFunctions.Glob, likeExpression.Pattern, escape, new SqlFragmentExpression(IsPostgreSql ? "0" : "1"));
        if (IsCaseless(text)) (text, pattern) = (Call(RuleFunctions.Lower, text), Call(RuleFunctions.Lower, pattern));
        Sql.Append(negated ? "NOT " : "");
        Visit(Call("glob", pattern, text));
    }

    protected override Expression VisitUpdate(UpdateExpression updateExpression)
    {
        var setters = updateExpression.ColumnValueSetters.Select(setter =>
            StoredType.Of(setter.Column.TypeMapping) is { Rounds: true } type
                ? setter with { Value = Stored(setter.Value, type) }
                : setter);
        base.VisitUpdate(updateExpression.Update(updateExpression.SelectExpression, [.. setters]));
        return updateExpression;
    }

    /// <summary>The end of a cast to the value's type. Null unless that is a number.</summary>
    private static string? CastOf(Expression value) => ((SqlExpression)value).TypeMapping?.StoreType switch
    {
        "REAL" => " AS REAL)",
        { } type when type.Contains("INT", StringComparison.Ordinal) => " AS INTEGER)",
        { } type when StoredType.Named(type)?.Kind == ValueKind.Decimal => $" AS TEXT) COLLATE {RuleCollations.Decimal}",
        _ => null,
    };

    /// <summary>It is only written, so it needs no type.</summary>
    private static SqlFunctionExpression Call(string name, params SqlExpression[] arguments) =>
        new(name, arguments, nullable: true, arguments.Select(_ => true), typeof(object), typeMapping: null);

    private static SqlFunctionExpression Rounded(SqlExpression number, int scale, MidpointRounding mode) =>
        Call(RuleFunctions.Round, number, new SqlFragmentExpression($"{scale}, {(int)mode}"));

    /// <summary>What a save stores for the value.</summary>
    private static SqlFunctionExpression Stored(SqlExpression value, StoredType type) => type.Kind switch
    {
        ValueKind.Decimal => Rounded(value, type.Scale ?? 0, MidpointRounding.AwayFromZero),
        ValueKind.Date => Call("datetime", Call("substr", value, new SqlFragmentExpression("1, 10"))),
        _ => Call(RuleFunctions.RoundTime, value, new SqlFragmentExpression($"{type.Size}")),
    };

    /// <summary>SQLite's division by zero gives null.</summary>
    private static SqlExpression Divisor(SqlExpression number) =>
        number is SqlConstantExpression { Value: not (0 or 0L or 0f or 0d or 0m) } ? number : Call(RuleFunctions.Divisor, number);

    private static SqlExpression RowCount(SqlExpression number) =>
        number is SqlConstantExpression { Value: >= 0 } ? number : Call(RuleFunctions.RowCount, number);

    private static SqlExpression WithDecimalCollation(SqlExpression value) =>
        value is SqlConstantExpression or SqlParameterExpression && StoredType.Of(value.TypeMapping)?.Kind == ValueKind.Decimal
            ? new CollateExpression(value, RuleCollations.Decimal)
            : value;

    private static bool IsCaseless(SqlExpression text) => StoredType.Of(text.TypeMapping)?.Kind == ValueKind.CaselessText;

    /// <summary>The column itself has no such collation, so that plain SQLite can use it.</summary>
    private static SqlExpression InOrder(SqlExpression value) => StoredType.Of(value.TypeMapping)?.Kind switch
    {
        _ when value is CollateExpression => value,
        ValueKind.Text => new CollateExpression(value, RuleCollations.Dictionary),
        ValueKind.TrimmedText => new CollateExpression(value, RuleCollations.Trimmed),
        _ => value,
    };

    internal sealed class Factory(QuerySqlGeneratorDependencies dependencies, DatabaseServer server) : IQuerySqlGeneratorFactory
    {
        private static readonly ObjectFactory<RelationalShapedQueryCompilingExpressionVisitorDependencies> CreateUsual =
            ActivatorUtilities.CreateFactory<RelationalShapedQueryCompilingExpressionVisitorDependencies>([]);

        /// <summary>All models share EF Core's factory of writers, so a model's rules reach its writer through the compiler.</summary>
        public static RelationalShapedQueryCompilingExpressionVisitorDependencies DependenciesOfCompiler(IServiceProvider services)
        {
            var usual = CreateUsual(services, null);
            if (ServerRules.Of(services.GetRequiredService<IModel>()) is not { } server) return usual;
            var writing = services.GetRequiredService<QuerySqlGeneratorDependencies>();
            return usual with { QuerySqlGeneratorFactory = new Factory(writing, server) };
        }

        public QuerySqlGenerator Create() => new QueryWriter(dependencies, server);
    }
}
