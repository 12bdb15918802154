using System.Collections.Immutable;
using System.Data;
using System.Data.Common;

namespace Cluster.Sqlite.Client;

/// <summary>The tables that follow another server's rules, each with its decimal columns. All names are in upper case.</summary>
internal sealed record DecimalColumns(ImmutableDictionary<string, string[]> Tables)
{
    public static readonly DecimalColumns None = new(ImmutableDictionary<string, string[]>.Empty);

    /// <summary>SQL that names none of the tables stays as it is, and so does SQL that defines something.</summary>
    public string MakeExact(string sql, DbParameterCollection parameters)
    {
        if (Tables.IsEmpty) return sql;
        var tokens = SqlToken.Of(sql);
        if (tokens.Exists(token => token.Word is "CREATE" or "ALTER")) return sql;
        HashSet<string> columns = [];
        for (int at = 0; at < tokens.Count; at++)
        {
            if (!tokens[at].IsName || !Tables.TryGetValue(tokens[at].Name, out string[]? names)) continue;
            var alias = tokens[at + 1].Word == "AS" ? tokens[at + 2] : tokens[at + 1];
            string[] owners = alias.IsName ? [tokens[at].Name, alias.Name] : [tokens[at].Name];
            columns.UnionWith(names);
            columns.UnionWith(owners.SelectMany(owner => names.Prepend("").Select(name => $"{owner}.{name}")));
        }

        if (columns.Count == 0) return sql;
        var decimals = parameters.Cast<DbParameter>().Where(parameter => parameter.Value is decimal || parameter.DbType == DbType.Decimal);
        return DecimalSql.Rewrite(tokens, columns, [.. decimals.Select(parameter => parameter.ParameterName.TrimStart('@', ':', '$'))]);
    }
}
