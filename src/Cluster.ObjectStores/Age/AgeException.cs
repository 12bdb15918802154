namespace Cluster.Storage.Archive.Age;

public enum AgeProblem
{
    /// <summary>A key or key file is malformed.</summary>
    Key,

    /// <summary>The input is not an age file, or its header is malformed.</summary>
    Header,

    /// <summary>No identity matches any of the file's recipients.</summary>
    NoMatch,

    /// <summary>The header was changed after it was written.</summary>
    Authentication,

    /// <summary>The content was modified, reordered, truncated or extended.</summary>
    Payload,

    /// <summary>The text form of the file is ill-formed.</summary>
    Armor,
}

/// <summary>An age file cannot be decrypted, or a key cannot be parsed. The message never reveals a secret key.</summary>
public sealed class AgeException(AgeProblem problem, string reason) : StorageException($"age: {reason}")
{
    public AgeProblem Problem { get; } = problem;
}
