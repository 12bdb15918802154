namespace Cluster.Storage.Keys.Operations;

/// <summary>
/// One operation of an atomic list to append. Key and value are ranges of a buffer that is passed with the list, so building the list
/// copies nothing. <see cref="ExpiresAt"/> is in µs since 1970; 0 for never.
/// </summary>
internal readonly record struct KeyOperation(
    KeyOperationKind Kind,
    int KeyOffset,
    int KeyLength,
    int ValueOffset,
    int ValueLength,
    long ExpiresAt = 0,
    byte Tag = 0);
