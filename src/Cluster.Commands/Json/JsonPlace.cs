namespace Cluster.Commands.Json;

/// <summary>A value of a document and the way to it, as they were at one <see cref="StoredJson.Version"/>.</summary>
/// <param name="stored">Canonical text, or the reference to a spread value.</param>
internal sealed class JsonPlace(JsonPlace? parent, ReadOnlyMemory<byte> stored, int version)
{
    public JsonPlace? Parent => parent;

    public ReadOnlyMemory<byte> Stored => stored;

    public int Version => version;

    /// <summary>The objects and arrays around it.</summary>
    public int Depth { get; } = parent is null ? 0 : parent.Depth + 1;

    /// <summary>That of a member, as it stands between its quotes.</summary>
    public ReadOnlyMemory<byte> Name { get; init; }

    /// <summary>That of an element, or the number of a member of a spread object.</summary>
    public long Index { get; init; }

    /// <summary>Where it begins in the text of its <see cref="Holder"/>.</summary>
    public int Offset { get; init; }

    /// <summary>The value around it, or itself, that is stored in one piece.</summary>
    public JsonPlace Holder => parent is null || parent.IsSpread ? this : parent.Holder;

    public bool IsMember => parent?.Kind == JsonKind.Object;

    public bool IsSpread => SpreadValues.IsReference(stored.Span);

    public JsonKind Kind => IsSpread ? (JsonKind)stored.Span[0] : JsonText.KindOf(stored.Span);

    public bool IsNumber => Kind is JsonKind.Integer or JsonKind.Number;

    /// <summary>Appends the path that names only this place.</summary>
    public void AppendPath(ByteBuffer to)
    {
        if (parent is null)
        {
            to.Append((byte)'$');
            return;
        }

        parent.AppendPath(to);
        to.Append(IsMember ? "[\""u8 : "["u8);
        if (IsMember) to.Append(Name.Span);
        else to.Advance(StrictInteger.Format(Index, to.GetSpan(StrictInteger.LengthMax)));
        to.Append(IsMember ? "\"]"u8 : "]"u8);
    }
}
