using Microsoft.EntityFrameworkCore.Query;
using Microsoft.EntityFrameworkCore.Query.SqlExpressions;

namespace Cluster.Sqlite.EntityFrameworkCore.Rules;

internal static class SqlCalls
{
    /// <summary>A function that gives null if an argument is null.</summary>
    /// <param name="mapping">Null for the default of the type.</param>
    public static SqlExpression Call(
        this ISqlExpressionFactory sql, string name, Type type, RelationalTypeMapping? mapping, params SqlExpression[] arguments) =>
        sql.ApplyDefaultTypeMapping(sql.Function(name, arguments, nullable: true, arguments.Select(_ => true), type, mapping));
}
