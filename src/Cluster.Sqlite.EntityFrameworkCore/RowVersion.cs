using System.Security.Cryptography;
using Microsoft.EntityFrameworkCore.Metadata;
using static Cluster.Sqlite.Client.SqlText;

namespace Cluster.Sqlite.EntityFrameworkCore;

/// <summary>
/// A concurrency token that EF Core expects the database to change. A save writes a new random value, because RETURNING would not show
/// a trigger's. The trigger serves all other writers.
/// </summary>
internal sealed class RowVersion
{
    private readonly IColumn _column;

    private RowVersion(IColumn column) => _column = column;

    public string Table => _column.Table.Name;

    public string Column => _column.Name;

    /// <summary>False for another type, or with a default value. Then a trigger of the application must change it.</summary>
    public bool IsOurs => Property.FindAnnotation(RelationalAnnotationNames.DefaultValue) is null && Property.GetDefaultValueSql() is null
        && (Stored == typeof(byte[]) || Type.GetTypeCode(Stored) is >= TypeCode.Int32 and <= TypeCode.UInt64);

    public string TriggerName => $"{Table}_{Column}_row_version";

    public string NextSql => Stored == typeof(byte[]) ? "randomblob(8)" : "random() & 2147483647";

    public string CreateTrigger
    {
        get
        {
            var key = _column.Table.PrimaryKey?.Columns.Select(column => Quote(column.Name)) ?? ["rowid"];
            string sameRow = string.Join(" AND ", key.Select(name => $"{name} = new.{name}"));
            return $"CREATE TRIGGER IF NOT EXISTS {Quote(TriggerName)} AFTER UPDATE ON {Quote(Table)} "
                + $"WHEN new.{Quote(Column)} IS old.{Quote(Column)} "
                + $"BEGIN UPDATE {Quote(Table)} SET {Quote(Column)} = {NextSql} WHERE {sameRow}; END;";
        }
    }

    private IProperty Property => _column.PropertyMappings[0].Property;

    private Type Stored => Nullable.GetUnderlyingType(_column.ProviderClrType) ?? _column.ProviderClrType;

    public static RowVersion? Of(IColumnBase? column) =>
        column is IColumn { PropertyMappings: [{ Property: var property }, ..] } stored
        && property is { IsConcurrencyToken: true, ValueGenerated: ValueGenerated.OnAddOrUpdate } && property.GetComputedColumnSql() is null
            ? new(stored)
            : null;

    public static IEnumerable<RowVersion> In(ITable table) => table.Columns.Select(Of).OfType<RowVersion>();

    /// <summary>A value of the provider's type.</summary>
    public object Next() => Stored == typeof(byte[])
        ? RandomNumberGenerator.GetBytes(8)
        : Convert.ChangeType(RandomNumberGenerator.GetInt32(1, int.MaxValue), Stored, provider: null);
}
