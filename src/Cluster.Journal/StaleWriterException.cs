namespace Akka.Persistence.Replicated;

/// <summary>The cause of a failed persist whose actor has missed events of another actor with its id, or has outlived a restore.</summary>
public sealed class StaleWriterException : InvalidOperationException
{
    internal StaleWriterException(string id, long number)
        : base($"Another writer of '{id}' has reached the sequence number {number} already, or a restore has removed the events before it.")
    {
    }
}
