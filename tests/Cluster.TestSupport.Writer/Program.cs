using Cluster.Storage.Records;
using Cluster.Storage.Store;
using Cluster.TestSupport.Writer;

// Writes to the store in the given folder at full speed and prints every flushed LSN. Tests kill this process.
using var pool = new Cluster.Storage.Threading.WriterPool(1);
var listener = new PrintingListener();
Console.WriteLine("opening");
var store = ShardStore.Open(KillStore.Options(args[0], pool, listener));
Console.WriteLine("open");
var term = store.LastTerm.Next;
while (true)
{
    for (var i = 0; i < 20; i++)
        KillLoad.AppendNext(store, term);
    store.RequestFlush();
    do
        store.AdvanceCommit(Lsn.Max(store.CommitLsn, store.FlushedLsn));
    while (!store.Log.HasRoom);
    KillStore.Tend(store);
}
