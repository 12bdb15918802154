using Cluster.Storage.Keys.Pages;

namespace Cluster.Commands.Collections;

/// <summary>Takes the pages that a command will probably read. Neither member interrupts the command, or waits for the disk.</summary>
internal interface IPageGuesses
{
    /// <summary>Appends the page if it is in memory. Otherwise it counts as wanted.</summary>
    void Peek(in PageKey page, ByteBuffer to);

    void Want(in PageKey page);
}
