use strict;
use IO::Socket::INET;

$SIG{PIPE} = "IGNORE";
my %values;
my $listener = IO::Socket::INET->new(LocalPort => 8000, Listen => 64, ReuseAddr => 1) or die $!;
while (1) {
    my $client = $listener->accept or next;
    sysread $client, my $request, 4096;
    my ($key, $value) = $request =~ m{^GET /([^/ ]+)/?(\S*)} or next;
    $values{$key} = $value if length $value;
    print $client "HTTP/1.0 200 OK\r\n\r\n", $values{$key} // "null";
}
