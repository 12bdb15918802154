namespace Cluster.Applications;

/// <summary>Two instances of an application that share a library's state. The writer and the reader connect to different nodes.</summary>
internal interface IApplication
{
    /// <summary>The writer stores, enqueues or sends an item.</summary>
    Task PutAsync(int item);

    /// <summary>The reader returns what the library has kept of an item.</summary>
    Task<string?> GetAsync(int item) => throw new NotSupportedException("the library keeps nothing");

    /// <summary>Uses the library's other features. Each tour has a new number.</summary>
    Task TourAsync(int tour);
}
