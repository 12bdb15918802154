namespace Cluster.Platform.Memory;

/// <summary>The real size of a process that a node has to itself.</summary>
internal interface IResidentMemory
{
    long Bytes { get; }

    /// <summary>The process is near its limit, even after garbage was freed.</summary>
    bool IsExhausted { get; }

    /// <summary>The process may lack the room for the largest value.</summary>
    bool IsTight { get; }

    /// <summary>Measures the process, and frees what it can if it is too large.</summary>
    void Review();

    /// <summary>Frees garbage if need be. Returns false if that many bytes more could pass the limit.</summary>
    /// <param name="isOptional">Whether the caller can do without them.</param>
    bool TryMakeRoom(long bytes, bool isOptional);
}
