using Cluster.Shards.Execution.Reading;
using Xunit;

namespace Cluster.Shards.Tests.Support;

/// <summary>A leader whose workers run when the test says so. What has left the log's buffer of 64 KiB is on disk.</summary>
public abstract class WorkerTestKit : PartTestKit
{
    private protected WorkerTestKit(ShardSettings settings) : base(settings) => Lead();

    protected int Fetches { get; private set; }

    protected int LongRuns { get; private set; }

    /// <summary>Submits a command on a connection of its own.</summary>
    protected Client Send(params string[] command) => Send(batch => TestClient.AddCall(batch, command));

    private protected Client Send(Action<CommandBatch> fill)
    {
        var (client, batch) = (new Client(), CommandBatch.Rent());
        (batch.Owner, batch.Progress.SubmittedAt) = (client, Now);
        fill(batch);
        Scheduler.Execute(batch);
        return client;
    }

    protected string Run(params string[] command) => Await(Send(command));

    protected string Await(Client client)
    {
        for (int round = 0; client.Reply is null; round++)
        {
            Assert.InRange(round, 0, 100);
            RunWorkers();
            Commit();
            Scheduler.ResumeHeld();
        }

        return client.Reply;
    }

    protected void RunWorkers()
    {
        Node.RunDiskWork();
        EndTurn();
        object[] results = [.. Posted];
        Posted.Clear();
        Fetches += results.OfType<ValueFetch>().Count();
        LongRuns += results.OfType<LongCommand>().Count();
        foreach (object result in results)
        {
            if (result is ValueFetch fetch) Parts.Execution.ValuesFetched(fetch);
            else if (result is LongCommand command) Scheduler.LongCommandDone(command);
            else if (result is BatchRead read) Parts.Execution.ColdReads.Done(read);
        }
    }

    /// <summary>Returns null if the command is held. No worker runs meanwhile.</summary>
    protected string? WriteMeanwhile(params string[] command)
    {
        Parts.Execution.BeginTurn();
        var writer = Send(command);
        Commit();
        return writer.Reply;
    }

    /// <summary>Pushes all earlier records out of the log's buffer.</summary>
    protected void Cool()
    {
        for (int i = 0; i < 40; i++) Await(Send(batch => batch.Add(CommandKind.Set, "filler"u8, new byte[30_000])));
    }

    protected sealed class Client : IBatchOwner
    {
        public string? Reply { get; private set; }

        void IBatchOwner.Completed(CommandBatch batch) => Reply = TestClient.Text(batch, 0);
    }
}
