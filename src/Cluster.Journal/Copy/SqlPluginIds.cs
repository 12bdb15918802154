using System.Data.Common;
using Akka.Configuration;

namespace Akka.Persistence.Replicated.Copy;

/// <summary>
/// No query of Akka.Persistence.Sql lists an id that has only deleted events or snapshots. So its tables are asked, through the
/// libraries that the application has for that plugin. Other plugins give no ids.
/// </summary>
internal static class SqlPluginIds
{
    public static (HashSet<string> Listed, HashSet<string> Unlisted) Read(Config all, string journalId, string? snapshotStoreId)
    {
        var journal = all.GetConfig(journalId);
        var rows = Select(journal, "journal", "persistence-id", "deleted").ToList();
        HashSet<string> listed = [.. rows.Where(row => !Convert.ToBoolean(row[1], null)).Select(row => (string)row[0])];
        if (journal.GetBoolean("delete-compatibility-mode")) rows.AddRange(Select(journal, "metadata", "persistence-id"));
        if (snapshotStoreId is not null) rows.AddRange(Select(all.GetConfig(snapshotStoreId), "snapshot", "persistence-id"));
        return (listed, [.. rows.Select(row => (string)row[0]).Except(listed)]);
    }

    private static IEnumerable<object[]> Select(Config plugin, string table, params string[] columns)
    {
        if (plugin.GetString("class")?.StartsWith("Akka.Persistence.Sql.", StringComparison.Ordinal) != true) yield break;
        var (provider, address) = (plugin.GetString("provider-name"), plugin.GetString("connection-string"));
        var type = Type.GetType("LinqToDB.Data.DataConnection, linq2db");
        if (string.IsNullOrEmpty(provider) || string.IsNullOrEmpty(address) || type?.GetMethod("CreateCommand", []) is not { } create
            || type.GetConstructor([typeof(string), typeof(string)]) is not { } open
            || plugin.GetConfig(plugin.GetString("table-mapping", "default")) is not { } mapping)
        {
            throw new InvalidOperationException("The ids that have no events cannot be found. "
                + "Give Akka.Persistence.Sql its connection-string and provider-name, or use `cluster journal migrate`.");
        }

        char quote = provider.Contains("MySql") || provider.Contains("MariaDB") ? '`' : '"';
        string Names(char separator, params IEnumerable<string> keys) => string.Join(
            separator, keys.Select(key => mapping.GetString(key)).Where(name => name?.Length > 0).Select(name => quote + name + quote));
        using var connection = (IDisposable)open.Invoke([provider, address]);
        using var command = (DbCommand)create.Invoke(connection, [])!;
        command.CommandTimeout = 0;
        command.CommandText = $"SELECT DISTINCT {Names(',', columns.Select(column => $"{table}.columns.{column}"))} "
            + $"FROM {Names('.', "schema-name", $"{table}.table-name")}";
        using var reader = command.ExecuteReader();
        while (reader.Read()) yield return [.. columns.Select((_, i) => reader.GetValue(i))];
    }
}
