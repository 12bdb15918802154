using Cluster.Client;

namespace Cluster.LifeApplications;

/// <summary>An application that stores orders through one of our clients. An order is a unique word, the entry of a ledger.</summary>
internal interface IShop
{
    /// <summary>All lanes share this rhythm, so their calls overlap although the load is light.</summary>
    TimeSpan Pace => TimeSpan.FromMilliseconds(600);

    /// <summary>Prepares for writing. It is repeated until it succeeds.</summary>
    Task OpenAsync();

    /// <summary>Stores the order once, without repeating it. Calls of different lanes overlap.</summary>
    Task OrderAsync(int lane, string order);

    /// <summary>What the manual says that this failure means.</summary>
    Outcome OutcomeOf(Exception failure);

    /// <summary>What the client says of it. The ledger's checks hold it to that.</summary>
    static Outcome Verdict(Exception failure) => ClusterErrors.OutcomeOf(failure) switch
    {
        WriteOutcome.NotApplied => Outcome.Refused,
        WriteOutcome.Unknown => Outcome.Unknown,
        _ => Outcome.Wrong,
    };

    /// <summary>Every shop answers <c>orders</c> with all that it has stored, with any repetitions.</summary>
    /// <exception cref="InvalidDataException">The stored data contradicts itself.</exception>
    Task<IEnumerable<string>> AnswerAsync(string request);
}
