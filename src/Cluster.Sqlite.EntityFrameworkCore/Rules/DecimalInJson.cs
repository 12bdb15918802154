using System.Globalization;
using System.Linq.Expressions;
using System.Text.Json;
using Microsoft.EntityFrameworkCore.Storage.Json;

namespace Cluster.Sqlite.EntityFrameworkCore.Rules;

/// <summary>
/// Writes a decimal as a string with all its decimal places, because SQLite would read a number as floating point. It also reads a
/// number, which hand-written SQL may have stored.
/// </summary>
internal sealed class DecimalInJson : JsonValueReaderWriter<decimal>
{
    public static DecimalInJson Instance { get; } = new();

    public override Expression ConstructorExpression => Expression.Property(null, typeof(DecimalInJson), nameof(Instance));

    public override decimal FromJsonTyped(ref Utf8JsonReaderManager manager, object? existingObject = null) =>
        manager.CurrentReader.TokenType == JsonTokenType.Number
            ? manager.CurrentReader.GetDecimal()
            : decimal.Parse(manager.CurrentReader.GetString()!, NumberStyles.Float, CultureInfo.InvariantCulture);

    public override void ToJsonTyped(Utf8JsonWriter writer, decimal value) =>
        writer.WriteStringValue(value.ToString(CultureInfo.InvariantCulture));
}
