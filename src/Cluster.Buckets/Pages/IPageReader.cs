namespace Cluster.Buckets.Pages;

/// <summary>One consistent state of the pages. A returned page is valid only while the reader is open.</summary>
internal interface IPageReader
{
    int PageCount { get; }

    /// <param name="scratch">May receive the page, so that reading many documents neither allocates nor floods the cache.</param>
    Page Read(int id, byte[]? scratch = null);
}
