namespace Cluster.LifeApplications;

/// <summary>An application that stores orders through one of our clients. An order is a unique word, the entry of a ledger.</summary>
internal interface IShop
{
    /// <summary>Prepares for writing. It is repeated until it succeeds.</summary>
    Task OpenAsync();

    /// <summary>Stores the order once, without repeating it. Calls of different lanes overlap.</summary>
    Task OrderAsync(int lane, string order);

    /// <summary>What the manual says that this failure means.</summary>
    Outcome OutcomeOf(Exception failure);

    /// <summary>Every shop answers <c>orders</c> with all that it has stored, with any repetitions.</summary>
    /// <exception cref="InvalidDataException">The stored data contradicts itself.</exception>
    Task<IEnumerable<string>> AnswerAsync(string request);
}
