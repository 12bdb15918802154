namespace Cluster.Sqlite.EntityFrameworkCore.Rules;

/// <summary>Translates the usual defaults of columns: the present time, a new GUID and an empty list.</summary>
internal static class DefaultSql
{
    private const string NewGuid = "hex(randomblob(4)) || '-' || hex(randomblob(2)) || '-4' || substr(hex(randomblob(2)), 2) || '-' "
        + "|| substr('89AB', 1 + (random() & 3), 1) || substr(hex(randomblob(2)), 2) || '-' || hex(randomblob(6))";

    /// <summary>Any other SQL stays as it is.</summary>
    public static string For(string sql, string column, StoredType? type, bool isList, DatabaseServer server)
    {
        string word = string.Concat(sql.Where(letter => letter is not (' ' or '(' or ')'))).ToLowerInvariant();
        if (isList && word.Split("::")[0] is "'{}'" or "array[]") return "'[]'";
        bool isLocal = word is "getdate" or "sysdatetime" || (word == "current_timestamp" && server == DatabaseServer.SqlServer)
            || (word == "sysdatetimeoffset" && type?.Kind != ValueKind.OffsetTime);
        if (isLocal)
        {
            throw new NotSupportedException($"The default {sql} of {column} is the server's local time, but a cluster has no time zone. "
                + "Use GETUTCDATE() if the column holds UTC, or set the value in the application.");
        }

        return word switch
        {
            "gen_random_uuid" or "uuid_generate_v4" or "uuidv4" or "newid" or "newsequentialid" => NewGuid,
            "now" or "current_timestamp" or "clock_timestamp" or "nowattimezone'utc'" or "timezone'utc',now" or "getutcdate"
                or "sysutcdatetime" or "sysdatetimeoffset" when type is { IsTime: true } => Now(type),
            _ => sql,
        };
    }

    private static string Now(StoredType type)
    {
        if (type.Kind == ValueKind.Date) return "datetime('now', 'start of day')";
        string time = type.Size < 3 ? "datetime('now')" : "rtrim(rtrim(strftime('%Y-%m-%d %H:%M:%f', 'now'), '0'), '.')";
        return type.Kind == ValueKind.OffsetTime ? $"{time} || '+00:00'" : time;
    }
}
