namespace Cluster.Actors.Wire;

/// <summary>
/// A record as the underlying serializer sees it: field names and values. A value is null, a boolean, a <see cref="long"/>, a string, a
/// <see cref="Guid"/>, nested fields, or an array of Guids or values. This exposes fields that another version adds or lacks, and excludes
/// all other types.
/// </summary>
internal sealed class ControlFields(string[] names, object?[] values)
{
    public string[] Names { get; } = names;

    public object?[] Values { get; } = values;
}
