using System.Security.Cryptography;
using Microsoft.EntityFrameworkCore.Metadata;
using static Cluster.Sqlite.Client.SqlText;

namespace Cluster.Sqlite.EntityFrameworkCore;

/// <summary>Who changes a row version in one database. Without a refusal, that is either this package or the application.</summary>
/// <param name="Refusal">Why saves of its table are refused.</param>
/// <param name="IsIdle">A placeholder has the name of our trigger, so a value is stored as it is written.</param>
internal sealed record VersionOwner(bool IsOurs, string? Refusal = null, bool IsIdle = false);

/// <summary>
/// A concurrency token that EF Core expects the database to change. Two triggers give it a random value after every insert and update.
/// RETURNING would not show that, so a save proposes the value, with a mark that no stored version has.
/// </summary>
internal sealed class RowVersion
{
    private const string InsertSuffix = "_insert";

    /// <summary>The bit that marks a proposed number. Proposed bytes begin with FF FF in place of two zeros.</summary>
    private const int Mark = 1 << 30;

    private readonly IColumn _column;

    private RowVersion(IColumn column) => _column = column;

    public string Table => _column.Table.Name;

    public string Column => _column.Name;

    /// <summary>False for another type, or with a default value. Then a trigger of the application must change it.</summary>
    public bool MayBeOurs => Property.FindAnnotation(RelationalAnnotationNames.DefaultValue) is null
        && Property.GetDefaultValueSql() is null
        && (Stored == typeof(byte[]) || Type.GetTypeCode(Stored) is >= TypeCode.Int32 and <= TypeCode.UInt64);

    public string TriggerName => TriggerNameOf(Table, Column);

    public string ProposalSql => IsBytes ? "CAST(x'FFFF' || randomblob(6) AS BLOB)" : $"(random() & {Mark - 1}) | {Mark}";

    /// <summary>The update that removes a mark is the only one that needs no new version. So the triggers end if they recurse.</summary>
    public string CreateTriggers
    {
        get
        {
            string before = $"old.{Quote(Column)}", after = $"new.{Quote(Column)}";
            return Create(TriggerName + InsertSuffix, "INSERT", condition: "")
                + Create(TriggerName, "UPDATE", $"WHEN NOT ({IsProposalSql(before)} AND {after} IS {UnmarkedSql(before)}) ");
        }
    }

    public string DropTriggers => DropTriggersOf(Table, Column);

    /// <summary>It never runs. It takes the name, so that an instance with the former model does not add the triggers again.</summary>
    public string CreatePlaceholder => $"CREATE TRIGGER {Quote(TriggerName)} AFTER INSERT ON {Quote(Table)} WHEN 0 BEGIN SELECT 1; END;\n";

    private IProperty Property => _column.PropertyMappings[0].Property;

    private Type Stored => Nullable.GetUnderlyingType(_column.ProviderClrType) ?? _column.ProviderClrType;

    private bool IsBytes => Stored == typeof(byte[]);

    public static RowVersion? Of(IColumnBase? column) =>
        column is IColumn { PropertyMappings: [{ Property: var property }, ..] } stored
        && property is { IsConcurrencyToken: true, ValueGenerated: ValueGenerated.OnAddOrUpdate } && property.GetComputedColumnSql() is null
            ? new(stored)
            : null;

    public static IEnumerable<RowVersion> In(ITable table) => table.Columns.Select(Of).OfType<RowVersion>();

    public static bool IsIn(IModel model) => model.GetOrAddRuntimeAnnotationValue(
        "Cluster:HasRowVersions", static whole => whole!.GetRelationalModel().Tables.SelectMany(In).Any(), model);

    public static string DropTriggersOf(string table, string column)
    {
        string name = TriggerNameOf(table, column);
        return $"DROP TRIGGER IF EXISTS {Quote(name)};\nDROP TRIGGER IF EXISTS {Quote(name + InsertSuffix)};\n";
    }

    /// <summary>A new version, and what a save writes to get it. Both have the provider's type.</summary>
    public (object Value, object Proposal) Next()
    {
        if (IsBytes)
        {
            byte[] random = RandomNumberGenerator.GetBytes(6);
            return ((byte[])[0, 0, .. random], (byte[])[0xFF, 0xFF, .. random]);
        }

        int number = RandomNumberGenerator.GetInt32(1, Mark);
        return (Convert.ChangeType(number, Stored, provider: null), Convert.ChangeType(number | Mark, Stored, provider: null));
    }

    public bool HasTrigger(Trigger trigger) => trigger.Name.Equals(TriggerName, StringComparison.OrdinalIgnoreCase);

    /// <summary>Our triggers run an UPDATE of their own, which no trigger of the application may see.</summary>
    /// <param name="triggers">Those of its table.</param>
    public VersionOwner OwnerAmong(IEnumerable<Trigger> triggers)
    {
        var foreign = triggers.Where(trigger => !In(_column.Table).Any(version => version.HasTrigger(trigger))).ToList();
        if (foreign.Exists(trigger => trigger.SetsOnUpdate(Column))) return new(IsOurs: false);
        if (!MayBeOurs)
        {
            return new(IsOurs: false, $"Nothing changes the row version {Table}.{Column}, so it would find no conflict. Make it a byte[] "
                + "or a uint without a default value, or give the table an update trigger that sets it.");
        }

        var ours = In(_column.Table).Where(version => version.MayBeOurs && !foreign.Exists(one => one.SetsOnUpdate(version.Column)));
        if (ours.FirstOrDefault(version => version.Column != Column) is { } second)
        {
            return new(IsOurs: false, $"The table {Table} has two row versions, {Column} and {second.Column}, and each would change the "
                + "other. Keep one, or map both properties to the same column.");
        }

        if (foreign.Find(trigger => trigger.FiresOnUpdateOf(Column)) is not { } other)
            return new(IsOurs: true, IsIdle: triggers.Any(trigger => HasTrigger(trigger) && !trigger.FiresOnUpdateOf(Column)));
        return new(IsOurs: false, $"The row version {Table}.{Column} is changed by a second UPDATE, so the trigger {other.Name} would run "
            + $"twice. Create that trigger with UPDATE OF and a list of columns that leaves out {Column}.");
    }

    private static string TriggerNameOf(string table, string column) => $"{table}_{column}_row_version";

    private string IsProposalSql(string value) => IsBytes ? $"substr({value}, 1, 2) IS x'FFFF'" : $"({value} >> 30) IS 1";

    private string UnmarkedSql(string value) => IsBytes ? $"CAST(x'0000' || substr({value}, 3) AS BLOB)" : $"({value} & {Mark - 1})";

    private string Create(string name, string verb, string condition)
    {
        var key = _column.Table.PrimaryKey?.Columns.Select(column => Quote(column.Name)) ?? ["rowid"];
        string sameRow = string.Join(" AND ", key.Select(column => $"{column} = new.{column}"));
        string version = Quote(Column), update = $"UPDATE {Quote(Table)} SET {version} =";
        return $"CREATE TRIGGER IF NOT EXISTS {Quote(name)} AFTER {verb} ON {Quote(Table)} {condition}BEGIN "
            + $"{update} {ProposalSql} WHERE {sameRow} AND NOT ({IsProposalSql(version)}); "
            + $"{update} {UnmarkedSql(version)} WHERE {sameRow} AND {IsProposalSql(version)}; END;\n";
    }
}
