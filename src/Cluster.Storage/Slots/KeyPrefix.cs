using System.Globalization;
using System.Text;

namespace Cluster.Storage.Slots;

/// <summary>The keys that a slot of the kind <see cref="ReplicationSlotKind.Prefix"/> follows. Immutable.</summary>
internal sealed record KeyPrefix(byte Database, string Start)
{
    public const string Kind = "keys";

    private readonly byte[] _start = Encoding.UTF8.GetBytes(Start);

    /// <summary>As a slot stores it (docs/formats/slot-records.md).</summary>
    public string Text => string.Create(CultureInfo.InvariantCulture, $"{Kind}/{Database}/{Start}");

    /// <summary>Null for the source of any other slot.</summary>
    public static KeyPrefix? Parse(string source) =>
        source.Split('/', 3) is [Kind, var number, var start] && byte.TryParse(number, CultureInfo.InvariantCulture, out byte database)
            ? new(database, start)
            : null;

    public bool Begins(ReadOnlySpan<byte> name) => name.StartsWith(_start);

    public bool Equals(KeyPrefix? other) => Database == other?.Database && Start == other.Start;

    public override int GetHashCode() => HashCode.Combine(Database, Start);

    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"keys {Start}* of database {Database}");
}
