using Cluster.Persistence.Tests.Support;

namespace Cluster.Persistence.Tests;

public sealed class DurableJournalConformanceTests : JournalConformance
{
    private readonly PluginFolder _folder;

    public DurableJournalConformanceTests() : this(new PluginFolder())
    {
    }

    private DurableJournalConformanceTests(PluginFolder folder) : base(folder.Settings) => _folder = folder;

    protected override void AfterAll()
    {
        // TestKit calls this while the system and its plugin still run.
        Shutdown(TimeSpan.FromMinutes(1), verifySystemShutdown: true);
        _folder.Dispose();
    }
}

public sealed class DurableSnapshotStoreConformanceTests : SnapshotStoreConformance
{
    private readonly PluginFolder _folder;

    public DurableSnapshotStoreConformanceTests() : this(new PluginFolder())
    {
    }

    private DurableSnapshotStoreConformanceTests(PluginFolder folder) : base(folder.Settings) => _folder = folder;

    protected override void AfterAll()
    {
        // TestKit calls this while the system and its plugin still run.
        Shutdown(TimeSpan.FromMinutes(1), verifySystemShutdown: true);
        _folder.Dispose();
    }
}
