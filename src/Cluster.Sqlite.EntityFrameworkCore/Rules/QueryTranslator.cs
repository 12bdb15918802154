using System.Linq.Expressions;
using Microsoft.EntityFrameworkCore.Query;
using Microsoft.EntityFrameworkCore.Query.SqlExpressions;
using Microsoft.EntityFrameworkCore.Sqlite.Query.Internal;

namespace Cluster.Sqlite.EntityFrameworkCore.Rules;

/// <summary>Translates the members and operators whose meaning on another server is not the one that SQLite's provider gives.</summary>
internal sealed class QueryTranslator(
    RelationalSqlTranslatingExpressionVisitorDependencies dependencies, QueryCompilationContext context,
    QueryableMethodTranslatingExpressionVisitor queryables, DatabaseServer server)
    : SqliteSqlTranslatingExpressionVisitor(dependencies, context, queryables)
{
    private static Expression Untranslated => QueryCompilationContext.NotTranslatedExpression;

    private ISqlExpressionFactory Sql => Dependencies.SqlExpressionFactory;

    private TimeSql Times => field ??= new(Sql, server);

    protected override Expression VisitMember(MemberExpression memberExpression)
    {
        if (!TimeSql.IsTime(memberExpression.Member.DeclaringType)) return base.VisitMember(memberExpression);
        if (memberExpression.Expression is null) return Times.Clock(memberExpression.Member) ?? base.VisitMember(memberExpression);
        return Operand(memberExpression.Expression) is { } time ? Times.Member(time, memberExpression) ?? Untranslated : Untranslated;
    }

    protected override Expression VisitBinary(BinaryExpression binaryExpression)
    {
        bool isArithmetic = binaryExpression.NodeType
            is ExpressionType.Add or ExpressionType.Subtract or ExpressionType.Multiply or ExpressionType.Divide;
        if (isArithmetic && (TimeSql.IsTime(binaryExpression.Left.Type) || TimeSql.IsTime(binaryExpression.Right.Type)))
        {
            return Visit(binaryExpression.Left) is SqlExpression left && Visit(binaryExpression.Right) is SqlExpression right
                ? Times.Arithmetic(binaryExpression.NodeType, left, right) ?? Untranslated
                : Untranslated;
        }

        // The collation of decimals compares them, so an index can serve.
        var translated = base.VisitBinary(binaryExpression);
        return translated is SqlBinaryExpression { Left: SqlFunctionExpression { Name: "ef_compare", Arguments: [var a, var b] } } compared
            ? Sql.MakeBinary(compared.OperatorType, a, b, typeMapping: null)!
            : translated;
    }

    protected override Expression VisitMethodCall(MethodCallExpression methodCallExpression)
    {
        var owner = methodCallExpression.Method.DeclaringType;
        Func<SqlExpression[], SqlExpression?>? translate = (methodCallExpression.Method.Name, methodCallExpression.Arguments) switch
        {
            ("StartsWith", [_]) when owner == typeof(string) => parts => StartsWith(parts[0], parts[1]),
            ("EndsWith", [_]) when owner == typeof(string) => parts => StartsWith(Tail(parts[0], parts[1]), parts[1]),
            ("ILike", [_, _, _, ..]) when owner?.Name == "NpgsqlDbFunctionsExtensions" => LikeWithoutCase,
            ("ToString", []) when methodCallExpression.Object?.Type is { } type => ToText(Nullable.GetUnderlyingType(type) ?? type),
            (['A', 'd', 'd', ..] and var name, [_]) when TimeSql.IsTime(owner) => parts => Times.Add(parts[0], name, parts[1]),
            (var name, [var number, ..] and { Count: <= 2 }) when owner == typeof(Math) || owner == typeof(decimal) =>
                OfNumber(name, number.Type),
            _ => null,
        };
        if (translate is null) return WithTypeOfElements(base.VisitMethodCall(methodCallExpression));
        var operands = methodCallExpression.Arguments.Prepend(methodCallExpression.Object).OfType<Expression>()
            .Where(operand => operand.Type != typeof(DbFunctions)).Select(Operand).ToArray();
        return operands.Contains(null) ? Untranslated : translate(operands!) ?? Untranslated;
    }

    /// <summary>EF Core refuses to look for a value in a list whose elements have a type of another name, as with another length.</summary>
    private Expression WithTypeOfElements(Expression translated) =>
        translated is InExpression { Item: { TypeMapping: { } own } item, Subquery: { Projection: [var only] } list } search
        && only.Expression is ColumnExpression { Name: "value", TypeMapping: { } element }
        && element.StoreType != own.StoreType && element.Converter?.ProviderClrType == own.Converter?.ProviderClrType
            ? search.Update(Sql.Convert(item, item.Type, element), list)
            : translated;

    private SqlExpression? Operand(Expression operand) => Sql.ApplyDefaultTypeMapping(Visit(operand) as SqlExpression);

    private SqlExpression StartsWith(SqlExpression text, SqlExpression start) =>
        Sql.Equal(Sql.Call("instr", typeof(int), mapping: null, text, start), Sql.Constant(1));

    private SqlExpression Length(SqlExpression text) => Sql.Call("length", typeof(int), mapping: null, text);

    private SqlExpression Tail(SqlExpression text, SqlExpression end)
    {
        var before = Sql.Subtract(Length(text), Length(end));
        return Sql.Call("substr", typeof(string), text.TypeMapping, text, Sql.Add(before, Sql.Constant(1)));
    }

    private SqlExpression LikeWithoutCase(SqlExpression[] parts)
    {
        SqlExpression[] small = [.. parts.Select(part => Sql.Call(RuleFunctions.Lower, typeof(string), part.TypeMapping, part))];
        return Sql.Like(small[0], small[1], small.ElementAtOrDefault(2));
    }

    /// <summary>Null where the provider's text is right. Each server has its own text for dates and fractions.</summary>
    private Func<SqlExpression[], SqlExpression?>? ToText(Type type)
    {
        if (TimeSql.IsTime(type) || type == typeof(decimal) || type == typeof(double) || type == typeof(float)) return _ => null;
        if (type != typeof(Guid) || server != DatabaseServer.PostgreSql) return null;
        return parts => Sql.Coalesce(Sql.Call("lower", typeof(string), mapping: null, parts[0]), Sql.Constant(""));
    }

    private Func<SqlExpression[], SqlExpression?>? OfNumber(string method, Type type)
    {
        if (type == typeof(double) && method == "Round" && server == DatabaseServer.PostgreSql)
            return parts => parts is [_] ? Sql.Convert(Rounded(parts, MidpointRounding.ToEven)!, typeof(double)) : null;
        if (type != typeof(decimal)) return null;
        return method switch
        {
            "Round" => parts => Rounded(parts, MidpointRounding.AwayFromZero),
            "Floor" => parts => Rounded(parts, MidpointRounding.ToNegativeInfinity),
            "Ceiling" => parts => Rounded(parts, MidpointRounding.ToPositiveInfinity),
            "Truncate" => parts => Rounded(parts, MidpointRounding.ToZero),
            "Abs" => parts => Sql.Call("ltrim", typeof(decimal), parts[0].TypeMapping, parts[0], Sql.Constant("-")),
            _ => null,
        };
    }

    /// <param name="parts">The number, and perhaps its decimal places.</param>
    private SqlExpression? Rounded(SqlExpression[] parts, MidpointRounding mode)
    {
        var places = parts is [_, var given] ? given : Sql.Constant(0);
        return places.Type == typeof(int)
            ? Sql.Call(RuleFunctions.Round, typeof(decimal), mapping: null, parts[0], places, Sql.Constant((int)mode))
            : null;
    }

    internal sealed class Factory(RelationalSqlTranslatingExpressionVisitorDependencies dependencies)
        : SqliteSqlTranslatingExpressionVisitorFactory(dependencies)
    {
        public override RelationalSqlTranslatingExpressionVisitor Create(
            QueryCompilationContext queryCompilationContext,
            QueryableMethodTranslatingExpressionVisitor queryableMethodTranslatingExpressionVisitor) =>
            ServerRules.Of(queryCompilationContext.Model) is { } server
                ? new QueryTranslator(Dependencies, queryCompilationContext, queryableMethodTranslatingExpressionVisitor, server)
                : base.Create(queryCompilationContext, queryableMethodTranslatingExpressionVisitor);
    }
}
